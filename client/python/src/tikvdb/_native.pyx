# cython: language_level=3, auto_pickle=False
"""libtikv's objects, one to one. The GIL is held while a call starts, and released while it is awaited."""

cimport cython
from cpython.bytes cimport PyBytes_AsStringAndSize, PyBytes_FromStringAndSize
from cpython.exc cimport PyErr_CheckSignals, PyErr_SetFromErrno
from cpython.mem cimport PyMem_Free, PyMem_Malloc
from libc.math cimport ceil
from libc.stdint cimport INT32_MAX, uint32_t, uint64_t
from libc.string cimport memset

from tikvdb._c cimport *

import os

from tikvdb import errors
from tikvdb._types import Event, EventKind, Position, Row, Swap

VERSION = tikv_version().decode()

cdef dict ERRORS = {
    TIKV_WRITE_CONFLICT: errors.WriteConflictError,
    TIKV_DEADLOCK: errors.DeadlockError,
    TIKV_LOCK_WAIT_TIMEOUT: errors.LockWaitTimeoutError,
    TIKV_ROLLED_BACK: errors.RolledBackError,
    TIKV_UNDETERMINED: errors.UndeterminedError,
    TIKV_KEY_EXISTS: errors.KeyExistsError,
    TIKV_TOO_OLD: errors.TooOldError,
    TIKV_TOO_LARGE: errors.TooLargeError,
    TIKV_TIMEOUT: errors.DeadlineExceededError,
    TIKV_CANCELLED: errors.CancelledError,
    TIKV_CLOSED: errors.ClosedError,
    TIKV_UNAVAILABLE: errors.UnavailableError,
    TIKV_PERMISSION_DENIED: errors.PermissionDeniedError,
    TIKV_QUOTA_EXCEEDED: errors.QuotaExceededError,
    TIKV_KEYSPACE_DISABLED: errors.KeyspaceDisabledError,
    TIKV_READ_ONLY: errors.ReadOnlyError,
    TIKV_INVALID_ARGUMENT: errors.InvalidArgumentError,
    TIKV_INVALID_STATE: errors.InvalidStateError,
    TIKV_FORKED: errors.ForkedError,
}


cdef error_of(tikv_code code, const char* message):
    return ERRORS.get(code, errors.Error)(message.decode("utf-8", "replace"))


cdef int check(tikv_code code) except -1:
    if code != TIKV_OK:
        raise error_of(code, tikv_last_message())
    return 0


# ---- arguments ----


cpdef bytes to_bytes(data):
    if type(data) is bytes:
        return data
    if isinstance(data, str):
        return data.encode()
    if isinstance(data, (bytes, bytearray, memoryview)):
        return bytes(data)
    raise TypeError(f"keys and values are bytes or str, not {type(data).__name__}")


cdef tikv_bytes view(bytes data) noexcept:
    """The caller must hold a reference to `data`."""
    cdef char* start
    cdef Py_ssize_t size
    PyBytes_AsStringAndSize(data, &start, &size)
    return tikv_bytes(start, size)


cdef bytes copy(tikv_bytes data):
    return PyBytes_FromStringAndSize(data.data, data.size)


cdef bytes c_string(name, text):
    if text is None:
        return b""
    encoded = os.fsencode(text)
    if not encoded or b"\0" in encoded:
        raise errors.InvalidArgumentError(f"{name} is empty or holds a zero byte")
    return encoded


cdef uint32_t duration(name, seconds, double units_per_second=1000) except? 0:
    """None is 0, which selects the default."""
    if seconds is None:
        return 0
    cdef double units = ceil(<double>seconds * units_per_second)
    if not 0 < units <= INT32_MAX:
        raise errors.InvalidArgumentError(
            f"{name} must be above 0 and at most {INT32_MAX // units_per_second:.0f} seconds, not {seconds}"
        )
    return <uint32_t>units


@cython.final
cdef class Views:
    """Keys, or keys and values in turn, as a C array."""

    cdef list owners
    cdef tikv_bytes* items
    cdef size_t count

    def __cinit__(self, data):
        if isinstance(data, (str, bytes, bytearray, memoryview)):
            raise TypeError("expected a collection of keys, not one key")
        self.owners = [to_bytes(item) for item in data]
        self.items = <tikv_bytes*>PyMem_Malloc(len(self.owners) * sizeof(tikv_bytes))
        if self.items == NULL:
            raise MemoryError
        for item in self.owners:
            self.items[self.count] = view(item)
            self.count += 1

    def __dealloc__(self):
        PyMem_Free(self.items)

    cdef tikv_range as_range(self) noexcept:
        return tikv_range(self.items[0], self.items[1], self.items[2])


cdef uint32_t scan_flags(bint reverse, bint keys_only) noexcept:
    return reverse * TIKV_SCAN_REVERSE | keys_only * TIKV_SCAN_KEYS_ONLY


# ---- futures ----

ctypedef object (*Reader)(tikv_future*)


@cython.final
cdef class Future:
    cdef tikv_future* future
    cdef Reader read
    cdef object owner  # The client must stay open.

    def __dealloc__(self):
        tikv_future_destroy(self.future)

    cpdef bint poll(self, uint32_t wait_ms) except -1:
        cdef bint ready
        with nogil:
            ready = tikv_future_poll(self.future, wait_ms)
        if not ready:
            PyErr_CheckSignals()
        return ready

    def result(self):
        try:
            while not (tikv_future_poll(self.future, 0) or self.poll(50)):
                pass
            PyErr_CheckSignals()  # One that came during the last wait interrupts this call too.
        except BaseException:
            self.cancel()
            raise
        cdef tikv_code code = tikv_future_wait(self.future)
        if code != TIKV_OK:
            raise error_of(code, tikv_future_message(self.future))
        result = self.read(self.future)
        if isinstance(result, Owned):
            (<Owned>result).owner = self.owner
        return result

    def cancel(self):
        tikv_future_cancel(self.future)
        if isinstance(self.owner, Transaction):
            (<Transaction>self.owner).abandon()


cdef Future pending(owner, Reader read, tikv_future* call, uint32_t timeout_ms=0):
    cdef Future future = Future.__new__(Future)
    future.future, future.read, future.owner = call, read, owner
    if timeout_ms != 0:
        tikv_future_set_timeout(call, timeout_ms)
    return future


cdef read_nothing(tikv_future* future):
    return None


cdef read_number(tikv_future* future):
    return tikv_future_number(future)


cdef read_value(tikv_future* future):
    cdef tikv_bytes value
    return copy(value) if tikv_future_value(future, &value) else None


cdef read_swap(tikv_future* future):
    return Swap(tikv_future_number(future) != 0, read_value(future))


cdef read_ttl(tikv_future* future):
    seconds = tikv_future_number(future)
    return None if seconds < 0 else seconds


cdef read_dict(tikv_future* future):
    cdef const tikv_pair* pairs
    cdef size_t i, count = tikv_future_pairs(future, &pairs)
    return {copy(pairs[i].key): copy(pairs[i].value) for i in range(count)}


cdef read_page(tikv_future* future):
    cdef const tikv_pair* pairs
    cdef size_t i, count = tikv_future_pairs(future, &pairs)
    return [(copy(pairs[i].key), copy(pairs[i].value)) for i in range(count)], tikv_future_next_limit(future)


cdef row_of(const tikv_watch_row* row):
    value = None if row.deleted else copy(row.value)
    return Row(copy(row.key), value, copy(row.old_value), row.commit_ts, row.expires_at)


cdef event_of(const tikv_watch_event* event):
    kind = EventKind(event.kind)
    rows = [row_of(&event.rows[i]) for i in range(event.row_count)]
    position = Position(event.timestamp, event.epoch.decode()) if kind is EventKind.PROGRESS else None
    return Event(kind, event.timestamp, rows, event.more, position, copy(event.start), copy(event.end))


cdef read_events(tikv_future* future):
    cdef const tikv_watch_event* events
    cdef size_t i, count = tikv_future_events(future, &events)
    return [event_of(&events[i]) for i in range(count)]


cdef take_client(tikv_future* future):
    cdef Client taken = Client.__new__(Client)
    taken.client = tikv_future_take_client(future)
    return taken


cdef take_txn(tikv_future* future):
    cdef Transaction taken = Transaction.__new__(Transaction)
    taken.txn = tikv_future_take_txn(future)
    return taken


cdef take_snapshot(tikv_future* future):
    cdef Snapshot taken = Snapshot.__new__(Snapshot)
    taken.snapshot = tikv_future_take_snapshot(future)
    return taken


cdef take_watch(tikv_future* future):
    cdef Watch taken = Watch.__new__(Watch)
    taken.watch = tikv_future_take_watch(future)
    return taken


@cython.final
cdef class Queue:
    cdef tikv_queue* queue

    def __cinit__(self):
        self.queue = tikv_queue_create()
        if self.queue == NULL:
            PyErr_SetFromErrno(OSError)

    def __dealloc__(self):
        tikv_queue_destroy(self.queue)

    def fileno(self):
        return tikv_queue_fd(self.queue)

    def add(self, Future future not None, uint64_t tag):
        check(tikv_queue_add(self.queue, future.future, tag))

    def take(self):
        cdef uint64_t[256] tags
        return [tags[i] for i in range(tikv_queue_take(self.queue, tags, 256))]


@cython.final
cdef class Scan:
    """Joins the pages that a function returns, until that gives None.

    It is compiled so that neither a signal nor another thread can come between a pair and its delivery.
    """

    cdef object next_page
    cdef object page
    cdef bint waiting
    cdef bint interrupted

    def __init__(self, next_page):
        self.next_page, self.page = next_page, iter(())

    def __iter__(self):
        return self

    def __next__(self):
        while True:
            pair = next(self.page, None)
            if pair is not None:
                return pair
            if self.waiting:
                raise errors.InvalidStateError("the scan is already being read")
            if self.interrupted:
                raise errors.InvalidStateError("the scan was interrupted; begin another after its last key")
            self.waiting = True
            try:
                page = self.next_page()
            except BaseException as error:
                # A signal's handler can raise anywhere, also after the function has moved past a page.
                self.interrupted = not isinstance(error, errors.Error)
                raise
            finally:
                self.waiting = False
            if page is None:
                raise StopIteration
            self.page = page


# ---- clients ----


def connect(
    bint raw, pd, /, *, keyspace=None, ca=None, cert=None, key=None, connect_timeout=None, request_timeout=None,
    bint follower_reads=False, labels=None,
):
    cdef tikv_client_options options
    memset(&options, 0, sizeof(options))
    options.struct_size = sizeof(options)
    pd = c_string("pd", pd if isinstance(pd, str) else ",".join(pd))
    labels = c_string("labels", ",".join([f"{name}={value}" for name, value in (labels or {}).items()]) or None)
    keyspace, ca, cert, key = c_string("keyspace", keyspace), c_string("ca", ca), c_string("cert", cert), c_string("key", key)
    options.pd, options.labels, options.keyspace = pd, labels, keyspace
    options.ca_path, options.cert_path, options.key_path = ca, cert, key
    options.connect_timeout_ms = duration("connect_timeout", connect_timeout)
    options.request_timeout_ms = duration("request_timeout", request_timeout)
    options.follower_reads = follower_reads
    return pending(None, take_client, tikv_connect_raw(&options) if raw else tikv_connect(&options))


@cython.final
cdef class Client:
    """Its methods convert their arguments first. That may run Python code, and so another thread's `close`."""

    cdef tikv_client* client

    def __dealloc__(self):
        with nogil:
            tikv_client_destroy(self.client)

    cdef tikv_client* handle(self) except NULL:
        if self.client == NULL:
            raise errors.ClosedError("the client is closed")
        return self.client

    def drain(self, uint32_t timeout_ms):
        return pending(self, read_nothing, tikv_client_drain(self.handle()), timeout_ms)

    def close(self):
        cdef tikv_client* client = self.client
        self.client = NULL
        with nogil:
            tikv_client_destroy(client)

    def transaction(
        self, *, timeout=None, bint check_reads=False, bint pessimistic=False, lock_timeout=None, uint64_t max_bytes=0,
        bint two_phase_commit=False,
    ):
        cdef tikv_txn_options options
        memset(&options, 0, sizeof(options))
        options.struct_size = sizeof(options)
        options.timeout_ms = duration("timeout", timeout)
        options.lock_wait_ms = -1 if lock_timeout == 0 else <int>duration("lock_timeout", lock_timeout)
        options.check_reads, options.pessimistic = check_reads, pessimistic
        options.max_buffer_bytes, options.two_phase_commit = max_bytes, two_phase_commit
        return pending(self, take_txn, tikv_txn_begin(self.handle(), &options))

    def snapshot(self, uint64_t at, staleness, timeout):
        cdef uint32_t ms = duration("timeout", timeout), staleness_ms = duration("staleness", staleness)
        if staleness_ms != 0:
            return pending(self, take_snapshot, tikv_snapshot_open_stale(self.handle(), staleness_ms), ms)
        return pending(self, take_snapshot, tikv_snapshot_open(self.handle(), at), ms)

    def watch(
        self, start, end, *, prefix=b"", after=None, bint snapshot=False, bint old_values=False, bint immediate=False,
        gc_hold=None, gc_hold_ttl=None,
    ):
        cdef tikv_watch_options options
        memset(&options, 0, sizeof(options))
        options.struct_size = sizeof(options)
        if gc_hold is None and gc_hold_ttl is not None:
            raise errors.InvalidArgumentError("gc_hold_ttl needs a gc_hold")
        after, epoch = after if isinstance(after, (tuple, list)) else (after, None)
        options.after = 0 if after is None else checked_timestamp(after)
        epoch, gc_hold = c_string("epoch", epoch or None), c_string("gc_hold", gc_hold)
        options.epoch, options.gc_hold = epoch, gc_hold
        options.gc_hold_ttl_s = duration("gc_hold_ttl", gc_hold_ttl, 1)
        options.snapshot, options.old_values, options.immediate = snapshot, old_values, immediate
        cdef Views keys = Views((start, end, prefix))
        return pending(self, take_watch, tikv_watch_open(self.handle(), keys.as_range(), &options))

    def watch_raw(self, bounds):
        cdef Views keys = Views(bounds)
        return pending(self, take_watch, tikv_watch_open(self.handle(), keys.as_range(), NULL))

    def get(self, key, timeout):
        key = to_bytes(key)
        cdef uint32_t ms = duration("timeout", timeout)
        return pending(self, read_value, tikv_raw_get(self.handle(), view(key)), ms)

    def get_many(self, keys, timeout):
        cdef Views views = Views(keys)
        cdef uint32_t ms = duration("timeout", timeout)
        return pending(self, read_dict, tikv_raw_batch_get(self.handle(), views.items, views.count), ms)

    def scan(self, bounds, uint32_t limit, bint reverse, bint keys_only, timeout):
        cdef Views keys = Views(bounds)
        cdef uint32_t ms = duration("timeout", timeout)
        call = tikv_raw_scan(self.handle(), keys.as_range(), limit, scan_flags(reverse, keys_only))
        return pending(self, read_page, call, ms)

    def ttl(self, key, timeout):
        key = to_bytes(key)
        cdef uint32_t ms = duration("timeout", timeout)
        return pending(self, read_ttl, tikv_raw_get_ttl(self.handle(), view(key)), ms)

    def put(self, key, value, ttl, timeout):
        key = to_bytes(key)
        value = to_bytes(value)
        cdef uint32_t ttl_s = duration("ttl", ttl, 1)
        cdef uint32_t ms = duration("timeout", timeout)
        return pending(self, read_nothing, tikv_raw_put(self.handle(), view(key), view(value), ttl_s), ms)

    def put_many(self, keys_and_values, ttl, timeout):
        cdef Views views = Views(keys_and_values)
        cdef uint32_t ttl_s = duration("ttl", ttl, 1)
        cdef uint32_t ms = duration("timeout", timeout)
        call = tikv_raw_batch_put(self.handle(), <tikv_pair*>views.items, views.count // 2, ttl_s)
        return pending(self, read_nothing, call, ms)

    def delete(self, key, timeout):
        key = to_bytes(key)
        cdef uint32_t ms = duration("timeout", timeout)
        return pending(self, read_nothing, tikv_raw_delete(self.handle(), view(key)), ms)

    def delete_many(self, keys, timeout):
        cdef Views views = Views(keys)
        cdef uint32_t ms = duration("timeout", timeout)
        return pending(self, read_nothing, tikv_raw_batch_delete(self.handle(), views.items, views.count), ms)

    def delete_range(self, bounds, timeout):
        cdef Views keys = Views(bounds)
        cdef uint32_t ms = duration("timeout", timeout)
        return pending(self, read_nothing, tikv_raw_delete_range(self.handle(), keys.as_range()), ms)

    def compare_and_swap(self, key, expected, value, ttl, timeout):
        key = to_bytes(key)
        cdef Views old = Views(() if expected is None else (expected,))
        value = to_bytes(value)
        cdef uint32_t ttl_s = duration("ttl", ttl, 1)
        cdef uint32_t ms = duration("timeout", timeout)
        call = tikv_raw_compare_and_swap(self.handle(), view(key), old.items if old.count else NULL, view(value), ttl_s)
        return pending(self, read_swap, call, ms)


def checked_timestamp(number):
    """Unix seconds, milliseconds or microseconds would name a time in 1970, when no key existed."""
    if not isinstance(number, int) or not 0 < number >> 56 < 128:
        raise errors.InvalidArgumentError(f"{number!r} is not a timestamp of the cluster")
    return number


cdef class Owned:
    cdef object owner


@cython.final
cdef class Transaction(Owned):
    cdef tikv_txn* txn
    cdef bint ending
    cdef Future abandoned  # The rollback after a cancelled call.

    def __dealloc__(self):
        tikv_txn_destroy(self.txn)

    cdef tikv_txn* usable(self) except NULL:
        if self.abandoned is not None:
            raise errors.CancelledError("a call was cancelled, which has rolled the transaction back")
        return self.txn

    cdef abandon(self):
        """The library does that too, but not if the call has ended just before it was cancelled."""
        if not self.ending:
            self.abandoned = self.rollback()

    def timestamp(self):
        return tikv_txn_start_timestamp(self.txn)

    def get(self, key, timeout):
        key = to_bytes(key)
        cdef uint32_t ms = duration("timeout", timeout)
        return pending(self, read_value, tikv_txn_get(self.usable(), view(key)), ms)

    def get_many(self, keys, timeout):
        cdef Views views = Views(keys)
        cdef uint32_t ms = duration("timeout", timeout)
        return pending(self, read_dict, tikv_txn_batch_get(self.usable(), views.items, views.count), ms)

    def scan(self, bounds, uint32_t limit, bint reverse, bint keys_only, timeout):
        cdef Views keys = Views(bounds)
        cdef uint32_t ms = duration("timeout", timeout)
        call = tikv_txn_scan(self.usable(), keys.as_range(), limit, scan_flags(reverse, keys_only))
        return pending(self, read_page, call, ms)

    def get_for_update(self, key):
        key = to_bytes(key)
        return pending(self, read_value, tikv_txn_get_for_update(self.usable(), view(key)))

    def get_many_for_update(self, keys):
        cdef Views views = Views(keys)
        return pending(self, read_dict, tikv_txn_batch_get_for_update(self.usable(), views.items, views.count))

    def lock(self, keys):
        cdef Views views = Views(keys)
        return pending(self, read_nothing, tikv_txn_lock(self.usable(), views.items, views.count))

    def put(self, key, value):
        key = to_bytes(key)
        value = to_bytes(value)
        check(tikv_txn_put(self.usable(), view(key), view(value)))

    def insert(self, key, value):
        key = to_bytes(key)
        value = to_bytes(value)
        check(tikv_txn_insert(self.usable(), view(key), view(value)))

    def delete(self, key):
        key = to_bytes(key)
        check(tikv_txn_delete(self.usable(), view(key)))

    def commit(self):
        self.ending = True
        return pending(self, read_number, tikv_txn_commit(self.usable()))

    def rollback(self):
        if self.abandoned is not None:
            return self.abandoned
        self.ending = True
        return pending(self.owner, read_nothing, tikv_txn_rollback(self.txn))


@cython.final
cdef class Snapshot(Owned):
    cdef tikv_snapshot* snapshot

    def __dealloc__(self):
        tikv_snapshot_destroy(self.snapshot)

    def timestamp(self):
        return tikv_snapshot_timestamp(self.snapshot)

    def get(self, key, timeout):
        key = to_bytes(key)
        cdef uint32_t ms = duration("timeout", timeout)
        return pending(self, read_value, tikv_snapshot_get(self.snapshot, view(key)), ms)

    def get_many(self, keys, timeout):
        cdef Views views = Views(keys)
        cdef uint32_t ms = duration("timeout", timeout)
        return pending(self, read_dict, tikv_snapshot_batch_get(self.snapshot, views.items, views.count), ms)

    def scan(self, bounds, uint32_t limit, bint reverse, bint keys_only, timeout):
        cdef Views keys = Views(bounds)
        cdef uint32_t ms = duration("timeout", timeout)
        call = tikv_snapshot_scan(self.snapshot, keys.as_range(), limit, scan_flags(reverse, keys_only))
        return pending(self, read_page, call, ms)


@cython.final
cdef class Watch(Owned):
    cdef tikv_watch* watch

    def __dealloc__(self):
        with nogil:
            tikv_watch_destroy(self.watch)

    def next(self):
        if self.watch == NULL:
            raise errors.ClosedError("the watch is closed")
        return pending(self, read_events, tikv_watch_next(self.watch))

    def close(self):
        cdef tikv_watch* watch = self.watch
        self.watch = NULL
        with nogil:
            tikv_watch_destroy(watch)
