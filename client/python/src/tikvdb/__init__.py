"""A client for TiKV: transactions, snapshots, raw keys and watches. `tikvdb.aio` is the same for asyncio.

Example:
    with tikvdb.connect("127.0.0.1:2379") as db, db.transaction() as txn:
        txn.put("hello", "world")
"""

from tikvdb import _native
from tikvdb._blocking import Client, RawClient, Snapshot, Transaction, Watch, connect, connect_raw, transactional
from tikvdb._types import (
    ClientOptions,
    Data,
    Event,
    EventKind,
    Position,
    Row,
    ScanOptions,
    Swap,
    TransactionOptions,
    WatchOptions,
)
from tikvdb.errors import (
    CancelledError,
    ClosedError,
    DeadlineExceededError,
    DeadlockError,
    Error,
    ForkedError,
    InvalidArgumentError,
    InvalidStateError,
    KeyExistsError,
    KeyspaceDisabledError,
    LockWaitTimeoutError,
    PermissionDeniedError,
    QuotaExceededError,
    ReadOnlyError,
    RetryableError,
    RolledBackError,
    TooLargeError,
    TooOldError,
    UnavailableError,
    UndeterminedError,
    WriteConflictError,
)

__version__ = _native.VERSION
__all__ = [
    "CancelledError",
    "Client",
    "ClientOptions",
    "ClosedError",
    "Data",
    "DeadlineExceededError",
    "DeadlockError",
    "Error",
    "Event",
    "EventKind",
    "ForkedError",
    "InvalidArgumentError",
    "InvalidStateError",
    "KeyExistsError",
    "KeyspaceDisabledError",
    "LockWaitTimeoutError",
    "PermissionDeniedError",
    "Position",
    "QuotaExceededError",
    "RawClient",
    "ReadOnlyError",
    "RetryableError",
    "RolledBackError",
    "Row",
    "ScanOptions",
    "Snapshot",
    "Swap",
    "TooLargeError",
    "TooOldError",
    "Transaction",
    "TransactionOptions",
    "UnavailableError",
    "UndeterminedError",
    "Watch",
    "WatchOptions",
    "WriteConflictError",
    "connect",
    "connect_raw",
    "transactional",
]
