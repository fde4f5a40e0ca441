"""The types that the blocking API and that for asyncio share."""

import enum
import os
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import NamedTuple, TypedDict

# A key or a value. Text is stored as UTF-8, and everything is read back as bytes.
Data = bytes | str | bytearray | memoryview
Pair = tuple[bytes, bytes]
# "host:port" of PD members, as a list or separated by commas.
Endpoints = str | Sequence[str]


class ClientOptions(TypedDict, total=False):
    """The keyword arguments of `connect` and `connect_raw`.

    Attributes:
        keyspace: Its name, for stores with API version 2, where "DEFAULT" always exists.
        ca, cert, key: PEM files, for TLS. They may be renewed while the client runs.
        connect_timeout: In seconds; 10 by default.
        request_timeout: Of one request with its retries; 30 s by default, or 10 s for raw keys.
        follower_reads: Lets the nearest replica serve reads, which stay as fresh as the leader's.
        labels: Where this client runs, such as {"zone": "east"}, to find that replica.
    """

    keyspace: str | None
    ca: str | os.PathLike[str] | None
    cert: str | os.PathLike[str] | None
    key: str | os.PathLike[str] | None
    connect_timeout: float | None
    request_timeout: float | None
    follower_reads: bool
    labels: Mapping[str, str] | None


class TransactionOptions(TypedDict, total=False):
    """The keyword arguments of `transaction`, `run` and `transactional`.

    Attributes:
        timeout: Seconds for the whole transaction, with all retries. Then it is rolled back.
        check_reads: The commit fails if a key that was read has changed. Keys that others add to a
            scanned range are not noticed. Not with `pessimistic`.
        pessimistic: `get_for_update` and `lock` take locks at once, and wait for their holders.
        lock_timeout: How many seconds they wait; 3 by default.
        max_bytes: Of the writes, which the client holds until the commit; 1 GiB by default.
        two_phase_commit: Forgoes the faster commit protocols, which give the same guarantees.
    """

    timeout: float | None
    check_reads: bool
    pessimistic: bool
    lock_timeout: float | None
    max_bytes: int
    two_phase_commit: bool


class ScanOptions(TypedDict, total=False):
    """The keyword arguments of `scan`.

    Attributes:
        prefix: Only the keys that begin with it.
        limit: At most so many pairs; all by default.
        reverse: From the last key to the first. `start` is still the lower bound.
        keys_only: The values are empty.
    """

    prefix: Data
    limit: int | None
    reverse: bool
    keys_only: bool


class Position(NamedTuple):
    """Where a watch can resume."""

    timestamp: int
    epoch: str


class WatchOptions(TypedDict, total=False):
    """The keyword arguments of `watch`.

    Attributes:
        prefix: Only the keys that begin with it.
        after: A position or a timestamp. Later changes are delivered; by default, those from now on.
        snapshot: Begins with the pairs that existed then.
        old_values: Fills in `Row.old_value`.
        immediate: Rows as they commit and at least once, instead of whole transactions in order.
        gc_hold: Holds garbage collection at the watch's position, under this name.
        gc_hold_ttl: For how many seconds the hold outlasts the watch; an hour by default.
    """

    prefix: Data
    after: Position | int | None
    snapshot: bool
    old_values: bool
    immediate: bool
    gc_hold: str | None
    gc_hold_ttl: float | None


class EventKind(enum.Enum):
    """What an event says."""

    SNAPSHOT = 0  # `rows` are the next pairs as of `timestamp`. A PROGRESS follows the last.
    TRANSACTION = 1  # `rows` are what one transaction has committed at `timestamp`.
    ROWS = 2  # `rows` are changes of an immediate or raw watch.
    PROGRESS = 3  # Every change up to `position` has been delivered.
    RANGE_DELETED = 4  # The keys from `start` to `end` must be read again.
    RANGE_IMPORTED = 5  # Likewise.
    LIVE = 6  # Raw keys: every later write is delivered, or covered by a GAP.
    GAP = 7  # Raw keys: changes from `start` to `end` may have been missed.


class Row(NamedTuple):
    """One version of a key."""

    key: bytes
    value: bytes | None  # None if the key was deleted.
    old_value: bytes  # Empty if there was none, and without `old_values`.
    commit_timestamp: int  # 0 in a snapshot, and for raw keys.
    expires_at: int  # Of a raw key with a TTL, in seconds since 1970.


@dataclass(frozen=True, slots=True)
class Event:
    """What a watch reports."""

    kind: EventKind
    timestamp: int
    rows: list[Row]
    more: bool  # The next event continues this transaction.
    position: Position | None  # Of a PROGRESS.
    start: bytes
    end: bytes  # Exclusive. Empty: no bound.


class Swap(NamedTuple):
    """The result of `compare_and_swap`, which is true if the value was swapped."""

    swapped: bool
    previous: bytes | None

    def __bool__(self) -> bool:
        return self.swapped
