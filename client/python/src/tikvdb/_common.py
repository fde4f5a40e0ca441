"""All logic of the two APIs that does not wait."""

import atexit
import contextlib
import random
import time
import weakref
from collections.abc import Iterable, Iterator, Mapping
from datetime import datetime
from typing import ClassVar, NoReturn

from tikvdb import _native
from tikvdb._pager import Pager
from tikvdb._types import Data, TransactionOptions
from tikvdb.errors import DeadlineExceededError, Error, InvalidArgumentError, RetryableError

DEFAULT_PD = "127.0.0.1:2379"


class Retries:
    """The pauses between the attempts at a transaction, and the time that each may take."""

    _PATIENCE = 60.0  # Seconds after which no attempt begins, unless there is a timeout.
    _random = random.SystemRandom()  # Forked workers must not pause in step.

    def __init__(self, options: TransactionOptions) -> None:
        self.options = options
        self._began = time.monotonic()
        self._timeout = options.get("timeout")
        self._longest_pause = 0.001

    def pause_after(self, error: RetryableError) -> float:
        """Raises if time is up."""
        pause = self._random.uniform(self._longest_pause / 2, self._longest_pause)
        self._longest_pause = min(self._longest_pause * 2, 0.25)
        left = self._began + (self._timeout or self._PATIENCE) - time.monotonic() - pause
        if self._timeout is None:
            if left <= 0:
                raise error
        elif left <= 0:
            raise DeadlineExceededError(f"the transaction did not commit within {self._timeout} s: {error}") from error
        else:
            self.options = {**self.options, "timeout": left}
        return pause


class BaseReader:
    """A snapshot, a transaction or a raw client."""

    _reader: _native._Reader

    def _begin_scan(self, pager: Pager) -> None:
        """Only a transaction needs to know its scans."""


class BaseTransaction(BaseReader):
    """The calls that only change the write buffer."""

    def __init__(self, native: _native.Transaction, options: TransactionOptions) -> None:
        self._options = options
        self._txn = native
        self._reader = native
        self._scans: weakref.WeakSet[Pager] | None = None
        self._ended = False
        self.commit_timestamp: int | None = None
        """None before the commit, and 0 if nothing was written or locked."""

    @property
    def start_timestamp(self) -> int:
        """The time of the snapshot that the transaction reads."""
        return self._txn.timestamp()

    def put(self, key: Data, value: Data) -> None:
        """Sets a key, which must not be empty. Others see that after the commit."""
        self._txn.put(key, value)
        self._note_write(key)

    def insert(self, key: Data, value: Data) -> None:
        """As `put`, but this call or the commit raises KeyExistsError if the key has a value."""
        self._txn.insert(key, value)
        self._note_write(key)

    def delete(self, key: Data) -> None:
        """Deletes a key, if it exists."""
        self._txn.delete(key)
        self._note_write(key)

    def _begin_scan(self, pager: Pager) -> None:
        self._scans = self._scans or weakref.WeakSet()
        self._scans.add(pager)

    def _note_write(self, key: Data) -> None:
        for pager in self._scans or ():
            pager.note_write(_native.to_bytes(key))

    def _note_locks(self, keys: Iterable[Data]) -> Iterable[Data]:
        """Returns the keys, since it may have used an iterator up."""
        if not self._scans or not self._options.get("pessimistic") or isinstance(keys, str):
            return keys
        listed = [_native.to_bytes(key) for key in keys]
        for pager in self._scans:
            for key in listed:
                pager.note_lock(key)
        return listed

    @classmethod
    def _join(cls, target: object, needs: TransactionOptions) -> BaseTransaction:
        """Checks the first argument of a transactional function, if that is no client."""
        if not isinstance(target, cls):
            given = f"{type(target).__module__}.{type(target).__name__}"
            raise TypeError(f"the first argument must be a Client or a Transaction of the same API, not {given}")
        for option in ("check_reads", "pessimistic"):
            if needs.get(option) and not target._options.get(option):
                raise InvalidArgumentError(f"the function needs a transaction that has begun with {option}=True")
        return target

    def _end(self) -> bool:
        """Returns whether the transaction was still open."""
        was_open, self._ended = not self._ended, True
        return was_open


class BaseClient:
    """Remembers the open clients, so that their commits can finish when the program exits."""

    _DRAIN_MS = 3000  # Locks that stay longer are resolved by whoever meets them.
    _open: ClassVar[weakref.WeakSet[BaseClient]] = weakref.WeakSet()

    def __init__(self, native: _native.Client) -> None:
        self._client = native
        self._reader: _native._Reader = native
        self._open.add(self)

    def __reduce__(self) -> NoReturn:
        raise TypeError("a client cannot be copied or sent to another process; connect there instead")

    def _open_snapshot(
        self, at: int | datetime | None, staleness: float | None, timeout: float | None
    ) -> _native.Future[_native.Snapshot]:
        if at is not None and staleness is not None:
            raise InvalidArgumentError("a snapshot has either `at` or `staleness`")
        if isinstance(at, datetime):
            at = ((int(at.timestamp() * 1000) + 1) << 18) - 1  # The last timestamp of that millisecond.
        return self._client.snapshot(0 if at is None else _native.checked_timestamp(at), staleness, timeout)


@atexit.register
def _drain_clients() -> None:
    for client in list(BaseClient._open):
        with contextlib.suppress(Error):
            client._client.drain(1000).result()


def flatten[Key: Data](pairs: Mapping[Key, Data] | Iterable[tuple[Data, Data]]) -> Iterator[Data]:
    for pair in pairs.items() if isinstance(pairs, Mapping) else pairs:
        if isinstance(pair, str):
            raise TypeError("expected a mapping, or pairs of a key and a value")
        key, value = pair
        yield key
        yield value


def range_to_delete(start: Data | None, end: Data | None, prefix: Data | None) -> tuple[Data, Data, Data]:
    """A forgotten argument or an empty variable must not select all keys."""
    if not prefix and (start is None or end is None):
        raise InvalidArgumentError("delete_range needs a prefix that is not empty, or both start and end")
    return b"" if start is None else start, b"" if end is None else end, b"" if prefix is None else prefix
