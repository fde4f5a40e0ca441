"""The same API for asyncio. The classes of `tikvdb` describe the calls in more detail.

A client is not tied to an event loop. Cancelling a task cancels its call, and rolls back the call's
transaction. A commit that is cancelled may still take effect.
"""

import asyncio
import contextlib
import functools
import inspect
from collections import deque
from collections.abc import AsyncIterator, Awaitable, Callable, Coroutine, Iterable, Iterator, Mapping
from datetime import datetime
from typing import Any, Concatenate, Self, Unpack, overload

from tikvdb import _native
from tikvdb._common import DEFAULT_PD, BaseClient, BaseReader, BaseTransaction, Retries, flatten, range_to_delete
from tikvdb._event_loop import Opening, Resource, finished, result_of, when_ready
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
from tikvdb.errors import ClosedError, Error, InvalidStateError, RetryableError

__all__ = ["Client", "RawClient", "Snapshot", "Transaction", "Watch", "connect", "connect_raw", "transactional"]


def _open[R: Resource](future: _native.Future[object], wrap: Callable[..., R], *args: object) -> Opening[R]:
    async def opened() -> R:
        return wrap(await result_of(future), *args)

    return Opening(opened())


def _retryable_cause(error: Exception) -> RetryableError | None:
    """Looks into the ExceptionGroup of a TaskGroup, which is retryable if all its members are."""
    if isinstance(error, RetryableError):
        return error
    members = error.exceptions if isinstance(error, ExceptionGroup) else ()
    causes = [_retryable_cause(member) for member in members]
    return causes[0] if causes and all(causes) else None


def connect(pd: Endpoints = DEFAULT_PD, **options: Unpack[ClientOptions]) -> Opening[Client]:
    """Connects for transactions. Use it with `await` or `async with`."""
    return _open(_native.connect(False, pd, **options), Client)


def connect_raw(pd: Endpoints = DEFAULT_PD, **options: Unpack[ClientOptions]) -> Opening[RawClient]:
    """Connects for raw keys. Use it with `await` or `async with`."""
    return _open(_native.connect(True, pd, **options), RawClient)


class _Scan(AsyncIterator[Pair]):
    """No generator: after an error, that would end as if the scan were complete."""

    def __init__(self, source: BaseReader, pager: Pager, timeout: float | None) -> None:
        self._source, self._pager, self._timeout = source, pager, timeout
        self._page: Iterator[Pair] = iter(())
        self._waiting = False

    async def __anext__(self) -> Pair:
        while (pair := next(self._page, None)) is None:
            if self._waiting:
                raise InvalidStateError("the scan is already being read")
            if not self._pager.has_more():
                raise StopAsyncIteration
            self._source._begin_scan(self._pager)
            self._waiting = True
            try:
                self._page = self._pager.take(await finished(self._pager.request(self._source._reader, self._timeout)))
            finally:
                self._waiting = False
        return pair


class _Reads(BaseReader):
    async def get(self, key: Data, *, timeout: float | None = None) -> bytes | None:
        """The value of a key, or None if it has none."""
        return await result_of(self._reader.get(key, timeout))

    async def get_many(self, keys: Iterable[Data], *, timeout: float | None = None) -> dict[bytes, bytes]:
        """Those of the keys that exist, as bytes and in order, with their values."""
        return await result_of(self._reader.get_many(keys, timeout))

    def scan(
        self, start: Data = b"", end: Data = b"", *, timeout: float | None = None, **options: Unpack[ScanOptions]
    ) -> AsyncIterator[Pair]:
        """The pairs from `start` up to but not including `end`, for `async for`."""
        return _Scan(self, Pager(start, end, **options), timeout)


class Snapshot(_Reads):
    """The data as of one timestamp."""

    def __init__(self, native: _native.Snapshot) -> None:
        self._reader = native
        self.timestamp = native.timestamp()


class Transaction(BaseTransaction, _Reads):
    """One transaction. Reads may be gathered. Writes are only buffered, so they are not awaited."""

    async def get_for_update(self, key: Data) -> bytes | None:
        """As `get`, and nobody else can write the key before this transaction commits."""
        self._note_locks((key,))
        return await result_of(self._txn.get_for_update(key))

    async def get_many_for_update(self, keys: Iterable[Data]) -> dict[bytes, bytes]:
        """As `get_for_update`, for several keys."""
        return await result_of(self._txn.get_many_for_update(self._note_locks(keys)))

    async def lock(self, keys: Iterable[Data]) -> None:
        """As `get_many_for_update`, without returning the values."""
        await result_of(self._txn.lock(self._note_locks(keys)))

    async def commit(self) -> int:
        """Returns the commit timestamp. After any Error but UndeterminedError, nothing was written."""
        self._end()
        timestamp = await result_of(self._txn.commit())
        self.commit_timestamp = timestamp
        return timestamp

    async def rollback(self) -> None:
        """Drops the writes and releases the locks. Does nothing if the transaction has ended."""
        if self._end():
            await result_of(self._txn.rollback())

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, error_type: type[BaseException] | None, *_: object) -> None:
        if error_type is None and not self._ended:
            await self.commit()
        elif self._end():
            self._txn.rollback()


class Watch(AsyncIterator[Event]):
    """The changes of a range of keys, for one task at a time. Cancelling that task loses no event."""

    def __init__(self, native: _native.Watch) -> None:
        self._watch = native
        self._events: deque[Event] = deque()
        self._request: tuple[_native.Future[list[Event]], asyncio.Future[None]] | None = None
        self._closed = False

    async def _fill(self, timeout: float | None) -> bool:
        while not self._events:
            if self._request is None:
                future = self._watch.next()
                self._request = future, when_ready(future)
            future, ready = request = self._request
            if not ready.done():
                if ready.get_loop() is not asyncio.get_running_loop():
                    raise InvalidStateError("the watch belongs to another event loop; open a new one with `after`")
                await asyncio.wait([ready], timeout=timeout)
            if not ready.done():
                return False
            if self._request is request:
                self._events, self._request = deque(future.result()), None
        return True

    async def poll(self, timeout: float) -> Event | None:
        """The next event, or None if there is none within so many seconds."""
        return self._events.popleft() if await self._fill(timeout) else None

    async def __anext__(self) -> Event:
        try:
            await self._fill(None)
        except ClosedError:
            if not self._closed:
                raise
        if self._closed:
            raise StopAsyncIteration
        return self._events.popleft()

    async def close(self) -> None:
        """Ends the watch, and with it the iteration."""
        self._closed = True
        await asyncio.to_thread(self._watch.close)

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()


class _Closing(BaseClient):
    async def close(self) -> None:
        """Ends watches and open transactions, and waits a few seconds at most for the removal of locks."""
        await self.__aexit__(None)

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, error_type: type[BaseException] | None, *_: object) -> None:
        try:
            if error_type is None:
                with contextlib.suppress(Error):
                    await result_of(self._client.drain(self._DRAIN_MS))
        finally:
            await asyncio.to_thread(self._client.close)


class Client(_Closing):
    """A connection for transactions."""

    def transaction(self, **options: Unpack[TransactionOptions]) -> Opening[Transaction]:
        """Begins a transaction, which is not retried. Use it with `async with` or `await`."""
        return _open(self._client.transaction(**options), Transaction, options)

    async def run[T](self, function: Callable[[Transaction], Awaitable[T]], **options: Unpack[TransactionOptions]) -> T:
        """Awaits `function` in a new transaction and commits. After a RetryableError it starts over."""
        retries = Retries(options)
        while True:
            txn = await self.transaction(**retries.options)
            try:
                async with txn:
                    return await function(txn)
            except Exception as error:
                cause = _retryable_cause(error)
                if cause is None or txn.commit_timestamp is not None:
                    raise
                await asyncio.sleep(retries.pause_after(cause))

    async def snapshot(
        self, at: int | datetime | None = None, *, staleness: float | None = None, timeout: float | None = None
    ) -> Snapshot:
        """The data as of now, `at` a commit timestamp or a time, or of `staleness` seconds ago."""
        return Snapshot(await result_of(self._open_snapshot(at, staleness, timeout)))

    def watch(self, start: Data = b"", end: Data = b"", **options: Unpack[WatchOptions]) -> Opening[Watch]:
        """Watches the keys from `start` up to `end`. Use it with `async with` or `await`."""
        return _open(self._client.watch(start, end, **options), Watch)


class RawClient(_Closing, _Reads):
    """A connection for raw keys."""

    async def put(self, key: Data, value: Data, *, ttl: float | None = None, timeout: float | None = None) -> None:
        """Sets a key. It expires after `ttl` seconds, on stores with storage.enable-ttl."""
        await result_of(self._client.put(key, value, ttl, timeout))

    async def put_many[Key: Data](
        self,
        pairs: Mapping[Key, Data] | Iterable[tuple[Data, Data]],
        *,
        ttl: float | None = None,
        timeout: float | None = None,
    ) -> None:
        """Sets several keys. After an error, some may have been set."""
        await result_of(self._client.put_many(flatten(pairs), ttl, timeout))

    async def delete(self, key: Data, *, timeout: float | None = None) -> None:
        """Deletes a key, if it exists."""
        await result_of(self._client.delete(key, timeout))

    async def delete_many(self, keys: Iterable[Data], *, timeout: float | None = None) -> None:
        """Deletes several keys. After an error, some may be gone."""
        await result_of(self._client.delete_many(keys, timeout))

    async def delete_range(
        self,
        start: Data | None = None,
        end: Data | None = None,
        *,
        prefix: Data | None = None,
        timeout: float | None = None,
    ) -> None:
        """Deletes the keys from `start` up to `end`, or those with a prefix. An empty `end` is no bound."""
        await result_of(self._client.delete_range(range_to_delete(start, end, prefix), timeout))

    async def compare_and_swap(
        self, key: Data, expected: Data | None, value: Data, *, ttl: float | None = None, timeout: float | None = None
    ) -> Swap:
        """Sets the key if it holds `expected`, where None means absent. May raise UndeterminedError."""
        return await result_of(self._client.compare_and_swap(key, expected, value, ttl, timeout))

    async def ttl(self, key: Data, *, timeout: float | None = None) -> int | None:
        """The seconds until the key expires: 0 if it never does, and None if there is no such key."""
        return await result_of(self._client.ttl(key, timeout))

    def watch(self, start: Data = b"", end: Data = b"", *, prefix: Data = b"") -> Opening[Watch]:
        """Watches raw keys, from its LIVE event on. Use it with `async with` or `await`."""
        return _open(self._client.watch_raw((start, end, prefix)), Watch)


type _Body[**P, T] = Callable[Concatenate[Transaction, P], Awaitable[T]]
type _Decorated[**P, T] = Callable[Concatenate[Client | Transaction, P], Coroutine[Any, Any, T]]


@overload
def transactional[**P, T](function: _Body[P, T], /) -> _Decorated[P, T]: ...
@overload
def transactional[**P, T](**options: Unpack[TransactionOptions]) -> Callable[[_Body[P, T]], _Decorated[P, T]]: ...
def transactional(function: Any = None, /, **options: Unpack[TransactionOptions]) -> Any:
    """As `tikvdb.transactional`, for a coroutine function."""
    if function is None:
        return functools.partial(transactional, **options)
    if not inspect.iscoroutinefunction(function):
        raise TypeError("tikvdb.aio.transactional needs a coroutine function")

    @functools.wraps(function)
    async def call(target: Client | Transaction, /, *args: Any, **kwargs: Any) -> Any:
        if isinstance(target, Client):
            return await target.run(lambda txn: function(txn, *args, **kwargs), **options)
        return await function(Transaction._join(target, options), *args, **kwargs)

    return call
