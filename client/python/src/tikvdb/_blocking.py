"""The API for threads."""

import contextlib
import functools
import inspect
import math
import time
from collections import deque
from collections.abc import Callable, Iterable, Iterator, Mapping
from datetime import datetime
from typing import Any, Concatenate, Self, Unpack, overload

from tikvdb import _native
from tikvdb._common import DEFAULT_PD, BaseClient, BaseReader, BaseTransaction, Retries, flatten, range_to_delete
from tikvdb._pager import Pager
from tikvdb._types import (
    ClientOptions,
    Data,
    Endpoints,
    Event,
    Pair,
    ScanOptions,
    Swap,
    TransactionOptions,
    WatchOptions,
)
from tikvdb.errors import ClosedError, Error, RetryableError


def connect(pd: Endpoints = DEFAULT_PD, **options: Unpack[ClientOptions]) -> Client:
    """Connects for transactions. See ClientOptions. Raises UnavailableError if no PD member answers."""
    return Client(_native.connect(False, pd, **options).result())


def connect_raw(pd: Endpoints = DEFAULT_PD, **options: Unpack[ClientOptions]) -> RawClient:
    """Connects for raw keys, which have no transactions or versions."""
    return RawClient(_native.connect(True, pd, **options).result())


class _Reads(BaseReader):
    def get(self, key: Data, *, timeout: float | None = None) -> bytes | None:
        """The value of a key, or None if it has none."""
        return self._reader.get(key, timeout).result()

    def get_many(self, keys: Iterable[Data], *, timeout: float | None = None) -> dict[bytes, bytes]:
        """Those of the keys that exist, as bytes and in order, with their values."""
        return self._reader.get_many(keys, timeout).result()

    def scan(
        self, start: Data = b"", end: Data = b"", *, timeout: float | None = None, **options: Unpack[ScanOptions]
    ) -> Iterator[Pair]:
        """The pairs from `start` up to but not including `end`, in order. See ScanOptions.

        An empty `end` is no bound. The pairs are read in pages as you iterate, each within `timeout`.
        If a transaction writes a key that its scan has yet to reach, the scan raises InvalidStateError.
        So does a scan that Ctrl-C has interrupted, or one that another thread is waiting in.
        """
        return _native.Scan(functools.partial(self._next_page, Pager(start, end, **options), timeout))

    def _next_page(self, pager: Pager, timeout: float | None) -> Iterator[Pair] | None:
        if not pager.has_more():
            return None
        self._begin_scan(pager)
        return pager.take(pager.request(self._reader, timeout))


class Snapshot(_Reads):
    """The data as of one timestamp. Threads may share it, and it needs no closing."""

    def __init__(self, native: _native.Snapshot) -> None:
        self._reader = native
        self.timestamp = native.timestamp()


class Transaction(BaseTransaction, _Reads):
    """Reads the data as of its start, plus its own writes, and commits all of those or none.

    A `with` block commits at its end, and rolls back after an exception. A call that is interrupted,
    by its `timeout` or by Ctrl-C, rolls the transaction back too.
    """

    def get_for_update(self, key: Data) -> bytes | None:
        """As `get`, and nobody else can write the key before this transaction commits.

        A pessimistic transaction locks the key now, and from then on reads its newest value. An
        optimistic one fails at the commit if the key has changed.
        """
        self._note_locks((key,))
        return self._txn.get_for_update(key).result()

    def get_many_for_update(self, keys: Iterable[Data]) -> dict[bytes, bytes]:
        """As `get_for_update`, for several keys."""
        return self._txn.get_many_for_update(self._note_locks(keys)).result()

    def lock(self, keys: Iterable[Data]) -> None:
        """As `get_many_for_update`, without returning the values."""
        self._txn.lock(self._note_locks(keys)).result()

    def commit(self) -> int:
        """Returns the commit timestamp. After any Error but UndeterminedError, nothing was written."""
        self._end()
        self.commit_timestamp = self._txn.commit().result()
        return self.commit_timestamp

    def rollback(self) -> None:
        """Drops the writes and releases the locks. Does nothing if the transaction has ended."""
        if self._end():
            self._txn.rollback().result()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, error_type: type[BaseException] | None, *_: object) -> None:
        if error_type is None and not self._ended:
            self.commit()
        elif self._end():
            self._txn.rollback()  # In the background: the cluster may be what has failed.


class Watch(Iterator[Event]):
    """The changes of a range of keys. One thread iterates, and any thread may end that with `close`."""

    def __init__(self, native: _native.Watch) -> None:
        self._watch = native
        self._events: deque[Event] = deque()
        self._request: _native.Future[list[Event]] | None = None  # Outlasts a timeout or Ctrl-C.
        self._closed = False

    def poll(self, timeout: float) -> Event | None:
        """The next event, or None if there is none within so many seconds."""
        deadline = time.monotonic() + timeout
        while not self._events:
            self._request = self._request or self._watch.next()
            left = max(0.0, deadline - time.monotonic())
            if self._request.poll(math.ceil(min(left, 0.05) * 1000)):
                self._events, self._request = deque(self._request.result()), None
            elif left == 0:
                return None
        return self._events.popleft()

    def __next__(self) -> Event:
        try:
            event = None if self._closed else self.poll(math.inf)
        except ClosedError:
            if not self._closed:
                raise
            event = None
        if event is None:
            raise StopIteration
        return event

    def close(self) -> None:
        """Ends the watch, and with it the iteration."""
        self._closed = True
        self._watch.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


class _Closing(BaseClient):
    def close(self) -> None:
        """Ends watches and open transactions, and waits a few seconds at most for the removal of locks."""
        with contextlib.closing(self._client), contextlib.suppress(Error):
            self._client.drain(self._DRAIN_MS).result()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, error_type: type[BaseException] | None, *_: object) -> None:
        if error_type is None:
            self.close()
        else:
            self._client.close()


class Client(_Closing):
    """A connection for transactions. One is enough for all threads of a process."""

    def transaction(self, **options: Unpack[TransactionOptions]) -> Transaction:
        """Begins a transaction, which is not retried. See TransactionOptions."""
        return Transaction(self._client.transaction(**options).result(), options)

    def run[T](self, function: Callable[[Transaction], T], **options: Unpack[TransactionOptions]) -> T:
        """Calls `function` in a new transaction, commits, and returns its result.

        After a RetryableError it starts over, until `timeout` or for a minute. The function must
        therefore be safe to call again.
        """
        retries = Retries(options)
        while True:
            txn = self.transaction(**retries.options)
            try:
                with txn:
                    result = function(txn)
                    if inspect.iscoroutine(result) or inspect.isgenerator(result):
                        raise TypeError("a generator or a coroutine would run only after the commit; see tikvdb.aio")
                    return result
            except RetryableError as error:
                if txn.commit_timestamp is not None:  # The function has committed, and failed later.
                    raise
                time.sleep(retries.pause_after(error))

    def snapshot(
        self, at: int | datetime | None = None, *, staleness: float | None = None, timeout: float | None = None
    ) -> Snapshot:
        """The data as of now, or `at` a commit timestamp or a time.

        With `staleness`, it is the data of so many seconds ago, read from the nearest replica.
        """
        return Snapshot(self._open_snapshot(at, staleness, timeout).result())

    def watch(self, start: Data = b"", end: Data = b"", **options: Unpack[WatchOptions]) -> Watch:
        """Watches the keys from `start` up to `end`. See WatchOptions."""
        return Watch(self._client.watch(start, end, **options).result())


class RawClient(_Closing, _Reads):
    """A connection for raw keys. One is enough for all threads of a process. A scan is not a snapshot."""

    def put(self, key: Data, value: Data, *, ttl: float | None = None, timeout: float | None = None) -> None:
        """Sets a key. It expires after `ttl` seconds, on stores with storage.enable-ttl."""
        self._client.put(key, value, ttl, timeout).result()

    def put_many[Key: Data](
        self,
        pairs: Mapping[Key, Data] | Iterable[tuple[Data, Data]],
        *,
        ttl: float | None = None,
        timeout: float | None = None,
    ) -> None:
        """Sets several keys. After an error, some may have been set."""
        self._client.put_many(flatten(pairs), ttl, timeout).result()

    def delete(self, key: Data, *, timeout: float | None = None) -> None:
        """Deletes a key, if it exists."""
        self._client.delete(key, timeout).result()

    def delete_many(self, keys: Iterable[Data], *, timeout: float | None = None) -> None:
        """Deletes several keys. After an error, some may be gone."""
        self._client.delete_many(keys, timeout).result()

    def delete_range(
        self,
        start: Data | None = None,
        end: Data | None = None,
        *,
        prefix: Data | None = None,
        timeout: float | None = None,
    ) -> None:
        """Deletes the keys from `start` up to `end`, or those with a prefix. An empty `end` is no bound."""
        self._client.delete_range(range_to_delete(start, end, prefix), timeout).result()

    def compare_and_swap(
        self, key: Data, expected: Data | None, value: Data, *, ttl: float | None = None, timeout: float | None = None
    ) -> Swap:
        """Sets the key if it holds `expected`, where None means absent. May raise UndeterminedError."""
        return self._client.compare_and_swap(key, expected, value, ttl, timeout).result()

    def ttl(self, key: Data, *, timeout: float | None = None) -> int | None:
        """The seconds until the key expires: 0 if it never does, and None if there is no such key."""
        return self._client.ttl(key, timeout).result()

    def watch(self, start: Data = b"", end: Data = b"", *, prefix: Data = b"") -> Watch:
        """Watches raw keys, from its LIVE event on. Expiry is not reported."""
        return Watch(self._client.watch_raw((start, end, prefix)).result())


type _Body[**P, T] = Callable[Concatenate[Transaction, P], T]
type _Decorated[**P, T] = Callable[Concatenate[Client | Transaction, P], T]


@overload
def transactional[**P, T](function: _Body[P, T], /) -> _Decorated[P, T]: ...
@overload
def transactional[**P, T](**options: Unpack[TransactionOptions]) -> Callable[[_Body[P, T]], _Decorated[P, T]]: ...
def transactional(function: Any = None, /, **options: Unpack[TransactionOptions]) -> Any:
    """Decorates a function whose first argument is a Transaction.

    Called with a Client instead, it runs as by `Client.run`. Called with a Transaction, it becomes a
    part of that one, which must have begun with the `check_reads` or `pessimistic` that it asks for.
    """
    if function is None:
        return functools.partial(transactional, **options)
    if inspect.iscoroutinefunction(function):
        raise TypeError("a coroutine function needs tikvdb.aio.transactional")

    @functools.wraps(function)
    def call(target: Client | Transaction, /, *args: Any, **kwargs: Any) -> Any:
        if isinstance(target, Client):
            return target.run(lambda txn: function(txn, *args, **kwargs), **options)
        return function(Transaction._join(target, options), *args, **kwargs)

    return call
