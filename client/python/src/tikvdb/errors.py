"""The exceptions. Their messages are for people, and may change."""


class Error(Exception):
    """The base of this package's exceptions."""


class RetryableError(Error):
    """The transaction lost to another one, and a new attempt may succeed. `transactional` retries these."""


class WriteConflictError(RetryableError):
    """Another transaction wrote the key after this one began."""


class DeadlockError(RetryableError):
    """Waiting for the lock would have closed a cycle."""


class LockWaitTimeoutError(RetryableError):
    """Another transaction held the lock for too long."""


class RolledBackError(RetryableError):
    """The transaction's locks expired or were lost."""


class UndeterminedError(Error):
    """A commit or a swap may or may not take effect. Repeating it may apply it twice."""


class KeyExistsError(Error):
    """The key of an `insert` already has a value."""


class TooOldError(Error):
    """Garbage collection has passed the timestamp."""


class TooLargeError(Error):
    """A key, a value or the transaction exceeds its limit."""


class DeadlineExceededError(Error, TimeoutError):
    """Time ran out. A transaction has not committed, but a raw write may still take effect."""


class CancelledError(Error):
    """An earlier call of this transaction was interrupted, which rolled it back."""


class ClosedError(Error):
    """The client or the watch is closed."""


class UnavailableError(Error, ConnectionError):
    """No PD member answers, or a restore or a flashback has closed the range."""


class PermissionDeniedError(Error):
    """The certificate's grant does not allow it."""


class QuotaExceededError(Error):
    """The tenant's storage quota is used up."""


class KeyspaceDisabledError(Error):
    """The keyspace is disabled or deleted."""


class ReadOnlyError(Error):
    """The cluster is a standby, or a standby has replaced it."""


class InvalidArgumentError(Error, ValueError):
    """The client or a server refuses an argument."""


class InvalidStateError(Error):
    """The transaction has ended, or a watch's position belongs to another history."""


class ForkedError(Error):
    """The client was connected by the parent of this process. Connect again."""
