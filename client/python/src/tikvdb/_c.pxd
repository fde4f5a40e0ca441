# What _native.pyx uses of tikv.h.  The C compiler checks it against the header.
from libc.stdint cimport int32_t, int64_t, uint32_t, uint64_t


cdef extern from "tikv.h" nogil:
    ctypedef struct tikv_client
    ctypedef struct tikv_txn
    ctypedef struct tikv_snapshot
    ctypedef struct tikv_watch
    ctypedef struct tikv_future
    ctypedef struct tikv_queue

    ctypedef enum tikv_code:
        TIKV_OK
        TIKV_WRITE_CONFLICT
        TIKV_DEADLOCK
        TIKV_LOCK_WAIT_TIMEOUT
        TIKV_ROLLED_BACK
        TIKV_UNDETERMINED
        TIKV_KEY_EXISTS
        TIKV_TOO_OLD
        TIKV_TOO_LARGE
        TIKV_TIMEOUT
        TIKV_CANCELLED
        TIKV_CLOSED
        TIKV_UNAVAILABLE
        TIKV_PERMISSION_DENIED
        TIKV_QUOTA_EXCEEDED
        TIKV_KEYSPACE_DISABLED
        TIKV_READ_ONLY
        TIKV_INVALID_ARGUMENT
        TIKV_INVALID_STATE
        TIKV_FORKED

    enum:
        TIKV_SCAN_REVERSE
        TIKV_SCAN_KEYS_ONLY

    ctypedef struct tikv_bytes:
        const char* data
        size_t size

    ctypedef struct tikv_pair:
        tikv_bytes key, value

    ctypedef struct tikv_range:
        tikv_bytes start, end, prefix

    ctypedef struct tikv_client_options:
        size_t struct_size
        const char* pd
        const char* keyspace
        const char* ca_path
        const char* cert_path
        const char* key_path
        const char* labels
        uint32_t connect_timeout_ms
        uint32_t request_timeout_ms
        bint follower_reads

    ctypedef struct tikv_txn_options:
        size_t struct_size
        uint64_t max_buffer_bytes
        uint32_t timeout_ms
        int32_t lock_wait_ms
        bint pessimistic
        bint check_reads
        bint two_phase_commit

    ctypedef struct tikv_watch_options:
        size_t struct_size
        uint64_t after
        const char* epoch
        const char* gc_hold
        uint32_t gc_hold_ttl_s
        bint snapshot
        bint old_values
        bint immediate

    ctypedef struct tikv_watch_row:
        tikv_bytes key, value, old_value
        uint64_t start_ts, commit_ts
        uint64_t expires_at
        bint deleted

    ctypedef struct tikv_watch_event:
        int kind
        bint more
        uint64_t timestamp
        const tikv_watch_row* rows
        size_t row_count
        tikv_bytes start, end
        const char* epoch

    const char* tikv_version()
    const char* tikv_last_message()
    tikv_code tikv_future_wait(tikv_future*)
    bint tikv_future_poll(tikv_future*, uint32_t)
    void tikv_future_cancel(tikv_future*)
    void tikv_future_set_timeout(tikv_future*, uint32_t)
    void tikv_future_destroy(tikv_future*)
    const char* tikv_future_message(tikv_future*)
    bint tikv_future_value(tikv_future*, tikv_bytes*)
    size_t tikv_future_pairs(tikv_future*, const tikv_pair**)
    int64_t tikv_future_number(tikv_future*)
    uint32_t tikv_future_next_limit(tikv_future*)
    tikv_client* tikv_future_take_client(tikv_future*)
    tikv_txn* tikv_future_take_txn(tikv_future*)
    tikv_snapshot* tikv_future_take_snapshot(tikv_future*)
    tikv_watch* tikv_future_take_watch(tikv_future*)
    tikv_queue* tikv_queue_create()
    int tikv_queue_fd(const tikv_queue*)
    tikv_code tikv_queue_add(tikv_queue*, tikv_future*, uint64_t)
    size_t tikv_queue_take(tikv_queue*, uint64_t*, size_t)
    void tikv_queue_destroy(tikv_queue*)
    tikv_future* tikv_connect(const tikv_client_options*)
    tikv_future* tikv_connect_raw(const tikv_client_options*)
    tikv_future* tikv_client_drain(tikv_client*)
    void tikv_client_destroy(tikv_client*)
    tikv_future* tikv_txn_begin(tikv_client*, const tikv_txn_options*)
    uint64_t tikv_txn_start_timestamp(const tikv_txn*)
    tikv_future* tikv_txn_get(tikv_txn*, tikv_bytes)
    tikv_future* tikv_txn_batch_get(tikv_txn*, const tikv_bytes*, size_t)
    tikv_future* tikv_txn_scan(tikv_txn*, tikv_range, uint32_t, uint32_t)
    tikv_future* tikv_txn_get_for_update(tikv_txn*, tikv_bytes)
    tikv_future* tikv_txn_batch_get_for_update(tikv_txn*, const tikv_bytes*, size_t)
    tikv_future* tikv_txn_lock(tikv_txn*, const tikv_bytes*, size_t)
    tikv_code tikv_txn_put(tikv_txn*, tikv_bytes, tikv_bytes)
    tikv_code tikv_txn_insert(tikv_txn*, tikv_bytes, tikv_bytes)
    tikv_code tikv_txn_delete(tikv_txn*, tikv_bytes)
    tikv_future* tikv_txn_commit(tikv_txn*)
    tikv_future* tikv_txn_rollback(tikv_txn*)
    void tikv_txn_destroy(tikv_txn*)
    tikv_future* tikv_snapshot_open(tikv_client*, uint64_t)
    tikv_future* tikv_snapshot_open_stale(tikv_client*, uint32_t)
    uint64_t tikv_snapshot_timestamp(const tikv_snapshot*)
    tikv_future* tikv_snapshot_get(tikv_snapshot*, tikv_bytes)
    tikv_future* tikv_snapshot_batch_get(tikv_snapshot*, const tikv_bytes*, size_t)
    tikv_future* tikv_snapshot_scan(tikv_snapshot*, tikv_range, uint32_t, uint32_t)
    void tikv_snapshot_destroy(tikv_snapshot*)
    tikv_future* tikv_raw_get(tikv_client*, tikv_bytes)
    tikv_future* tikv_raw_batch_get(tikv_client*, const tikv_bytes*, size_t)
    tikv_future* tikv_raw_scan(tikv_client*, tikv_range, uint32_t, uint32_t)
    tikv_future* tikv_raw_get_ttl(tikv_client*, tikv_bytes)
    tikv_future* tikv_raw_put(tikv_client*, tikv_bytes, tikv_bytes, uint32_t)
    tikv_future* tikv_raw_batch_put(tikv_client*, const tikv_pair*, size_t, uint32_t)
    tikv_future* tikv_raw_delete(tikv_client*, tikv_bytes)
    tikv_future* tikv_raw_batch_delete(tikv_client*, const tikv_bytes*, size_t)
    tikv_future* tikv_raw_delete_range(tikv_client*, tikv_range)
    tikv_future* tikv_raw_compare_and_swap(tikv_client*, tikv_bytes, const tikv_bytes*, tikv_bytes, uint32_t)
    tikv_future* tikv_watch_open(tikv_client*, tikv_range, const tikv_watch_options*)
    tikv_future* tikv_watch_next(tikv_watch*)
    size_t tikv_future_events(tikv_future*, const tikv_watch_event**)
    void tikv_watch_destroy(tikv_watch*)
