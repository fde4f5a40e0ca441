// The C interface to TiKV: transactions, snapshots, raw keys and watches.  Link with -ltikv.
//
//   tikv_client_options options = {.struct_size = sizeof options, .pd = "127.0.0.1:2379"};
//   tikv_future* connecting = tikv_connect(&options);
//   if (tikv_future_wait(connecting) != TIKV_OK) puts(tikv_future_message(connecting));
//   tikv_client* client = tikv_future_take_client(connecting);
//   tikv_future_destroy(connecting);
//
// Calls.  Whatever needs the network returns a future at once, never NULL.  Arguments are copied.
// The caller bounds how many calls are in flight.
//
// Objects.  Each is freed by its destroy function, in any order; NULL is ignored.  All functions
// are thread-safe, except that nobody may use an object while it is destroyed.
//
// Options.  Set `struct_size` to the size of the struct, and leave the fields that you do not need
// at zero.  Later releases append fields.
//
// fork.  In a child process, calls on inherited objects fail with TIKV_FORKED.  Connect again
// there.
#pragma once

// NOLINTBEGIN: this header is C.
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

typedef struct tikv_client tikv_client;
typedef struct tikv_txn tikv_txn;
typedef struct tikv_snapshot tikv_snapshot;
typedef struct tikv_watch tikv_watch;
typedef struct tikv_future tikv_future;
typedef struct tikv_queue tikv_queue;

// Any bytes.  `data` may be NULL if `size` is 0.
typedef struct tikv_bytes {
  const char* data;
  size_t size;
} tikv_bytes;

typedef struct tikv_pair {
  tikv_bytes key, value;
} tikv_pair;

// The keys of [start, end) that begin with `prefix`.  An empty field sets no bound.
typedef struct tikv_range {
  tikv_bytes start, end, prefix;
} tikv_range;

// The flags of a scan.
enum { TIKV_SCAN_REVERSE = 1, TIKV_SCAN_KEYS_ONLY = 2 };

// The bytes of a C string, without its final zero.
tikv_bytes tikv_str(const char* text);
// The library's release, such as "0.3.0".
const char* tikv_version(void);

// ---- Errors ----

// Later releases may add codes.
typedef enum tikv_code {
  TIKV_OK = 0,
  // After these four, a new transaction may succeed.
  TIKV_WRITE_CONFLICT = 1,
  TIKV_DEADLOCK = 2,
  TIKV_LOCK_WAIT_TIMEOUT = 3,
  TIKV_ROLLED_BACK = 4,
  // A commit or a swap may or may not take effect.  After any other error, it does not.
  TIKV_UNDETERMINED = 5,
  TIKV_KEY_EXISTS = 6,
  TIKV_TOO_OLD = 7,  // Garbage collection has passed the timestamp.
  TIKV_TOO_LARGE = 8,
  // After these three, a raw put or delete may still take effect.
  TIKV_TIMEOUT = 9,
  TIKV_CANCELLED = 10,
  TIKV_CLOSED = 11,       // The client or the watch was destroyed.
  TIKV_UNAVAILABLE = 12,  // No PD answers, or a restore or a flashback has closed the range.
  TIKV_PERMISSION_DENIED = 13,
  TIKV_QUOTA_EXCEEDED = 14,
  TIKV_KEYSPACE_DISABLED = 15,
  TIKV_READ_ONLY = 16,  // The cluster is a standby, or a standby has replaced it.
  TIKV_INVALID_ARGUMENT = 17,
  TIKV_INVALID_STATE = 18,  // The transaction has ended, say, or a watch's history was replaced.
  TIKV_FORKED = 19,
  TIKV_OTHER = 20,
} tikv_code;

bool tikv_is_retryable(tikv_code code);
// Explains the error of this thread's last failed call among those that return a code and do not
// wait.  Valid until the next such call.
const char* tikv_last_message(void);

// ---- Futures ----

// Blocks until the call has ended.  Within a callback it does not block, but gives
// TIKV_INVALID_STATE for a future that is not ready.
tikv_code tikv_future_wait(tikv_future* future);
// Whether the call has ended, after waiting up to so long.  The call goes on if it has not.
bool tikv_future_poll(tikv_future* future, uint32_t wait_ms);
// Has `callback` run exactly once: inside this call if the future is ready, inside
// tikv_client_destroy if that ends the call, or else on a thread of the library.  It must not
// block, but may make calls and destroy objects.  A future takes one callback or one queue.
typedef void (*tikv_callback)(tikv_future* future, void* argument);
tikv_code tikv_future_set_callback(tikv_future* future, tikv_callback callback, void* argument);

// Ends the call with TIKV_CANCELLED, without waiting for any server, unless it ends first.  A
// commit or a swap that may have been sent gives TIKV_UNDETERMINED instead.  If the call belongs to
// a transaction, that is rolled back, and its other calls fail likewise.
void tikv_future_cancel(tikv_future* future);
// The same with TIKV_TIMEOUT, so long from now.  It replaces an earlier timeout.
void tikv_future_set_timeout(tikv_future* future, uint32_t timeout_ms);
// Does not cancel the call, nor its callback.
void tikv_future_destroy(tikv_future* future);

// Results, which are valid until the future is destroyed.  Each call names the one that it gives.
// They are empty, 0 or NULL for a future that is not ready, has failed or has another result.
const char* tikv_future_message(tikv_future* future);            // Of a failure.
bool tikv_future_value(tikv_future* future, tikv_bytes* value);  // False: there is no such key.
size_t tikv_future_pairs(tikv_future* future, const tikv_pair** pairs);  // Returns their number.
int64_t tikv_future_number(tikv_future* future);
// A good limit for the scan that continues this one: pages grow, but stay near 16 MiB.
uint32_t tikv_future_next_limit(tikv_future* future);
// These hand the object over, once.  One that is not taken is destroyed with the future.
tikv_client* tikv_future_take_client(tikv_future* future);
tikv_txn* tikv_future_take_txn(tikv_future* future);
tikv_snapshot* tikv_future_take_snapshot(tikv_future* future);
tikv_watch* tikv_future_take_watch(tikv_future* future);

// For event loops: a descriptor that is readable while the queue holds tags of ready futures.
// NULL, with errno set, if the process has no descriptor left.
tikv_queue* tikv_queue_create(void);
int tikv_queue_fd(const tikv_queue* queue);
tikv_code tikv_queue_add(tikv_queue* queue, tikv_future* future, uint64_t tag);
// Removes up to `capacity` tags and returns their number.  Never blocks.
size_t tikv_queue_take(tikv_queue* queue, uint64_t* tags, size_t capacity);
void tikv_queue_destroy(tikv_queue* queue);

// ---- Clients ----

typedef struct tikv_client_options {
  size_t struct_size;
  const char* pd;        // "host:port" of PD members, separated by commas.
  const char* keyspace;  // For stores with API version 2, where "DEFAULT" always exists.
  const char *ca_path, *cert_path, *key_path;  // PEM files, for TLS.  They may be renewed.
  const char*
      labels;  // Where this client runs, as "zone=east,rack=3", to find the nearest replica.
  uint32_t connect_timeout_ms;  // 0: 10 s.
  // Of one request with its retries.  0: 30 s, or 10 s for a raw client.
  uint32_t request_timeout_ms;
  bool follower_reads;
} tikv_client_options;

// Both give a client: for transactions and snapshots, or for the tikv_raw calls.  It has one
// thread, and one of each kind is enough for a process.
tikv_future* tikv_connect(const tikv_client_options* options);
tikv_future* tikv_connect_raw(const tikv_client_options* options);
// Ready once ended transactions have removed their locks, which they do in the background.
tikv_future* tikv_client_drain(tikv_client* client);
// Ends its watches, rolls its open transactions back, and drains for up to a second.  Calls under
// way and later ones then fail with TIKV_CLOSED, or with TIKV_UNDETERMINED as if cancelled.  Unless
// it is called from a callback, it runs their callbacks itself, so hold no mutex that those take.
void tikv_client_destroy(tikv_client* client);

// ---- Transactions ----
//
// They have snapshot isolation.  Calls take effect in the order in which they are made, and
// consecutive reads run in parallel.  Keys must not be empty.

typedef struct tikv_txn_options {
  size_t struct_size;
  uint64_t max_buffer_bytes;  // 0: 1 GiB.
  uint32_t timeout_ms;   // Acts like tikv_future_set_timeout on the whole transaction.  0: none.
  int32_t lock_wait_ms;  // Pessimistic only.  0: 3 s; negative: no waiting.
  bool pessimistic;      // Reads "for update" lock their keys at once.
  // Optimistic only: the commit fails if a key that was read has changed.  It does not notice keys
  // that were added to a scanned range.
  bool check_reads;
  bool two_phase_commit;  // Forgoes the faster protocols, which give the same guarantees.
} tikv_txn_options;

// Gives a txn.  `options` may be NULL.
tikv_future* tikv_txn_begin(tikv_client* client, const tikv_txn_options* options);
uint64_t tikv_txn_start_timestamp(const tikv_txn* txn);

// The first gives a value, and the others pairs: those that exist, in order.
tikv_future* tikv_txn_get(tikv_txn* txn, tikv_bytes key);
tikv_future* tikv_txn_batch_get(tikv_txn* txn, const tikv_bytes* keys, size_t count);
tikv_future* tikv_txn_scan(tikv_txn* txn, tikv_range range, uint32_t limit, uint32_t flags);
// The same, but nobody else can write these keys before the commit.  A pessimistic transaction
// reads their newest values, in these calls and in all later gets and scans.
tikv_future* tikv_txn_get_for_update(tikv_txn* txn, tikv_bytes key);
tikv_future* tikv_txn_batch_get_for_update(tikv_txn* txn, const tikv_bytes* keys, size_t count);
tikv_future* tikv_txn_lock(tikv_txn* txn, const tikv_bytes* keys, size_t count);

// Writes are buffered until the commit.  One that is made while other calls are under way waits
// behind them, and if it fails then, the whole transaction fails.
tikv_code tikv_txn_put(tikv_txn* txn, tikv_bytes key, tikv_bytes value);
// This call or the commit fails with TIKV_KEY_EXISTS if the key has a value.
tikv_code tikv_txn_insert(tikv_txn* txn, tikv_bytes key, tikv_bytes value);
tikv_code tikv_txn_delete(tikv_txn* txn, tikv_bytes key);

// Gives a number: the commit timestamp, or 0 if nothing was written or locked.
tikv_future* tikv_txn_commit(tikv_txn* txn);
tikv_future* tikv_txn_rollback(tikv_txn* txn);
// Lets the calls under way finish, and then rolls back unless the transaction has ended.
void tikv_txn_destroy(tikv_txn* txn);

// ---- Snapshots ----

// Gives a snapshot of the data at `timestamp`; 0 means now.  A timestamp is the milliseconds since
// 1970, shifted left by 18 bits.  One that is up to a second ahead of the cluster is waited for.
tikv_future* tikv_snapshot_open(tikv_client* client, uint64_t timestamp);
// Gives a snapshot of so long ago, which the nearest replica serves.
tikv_future* tikv_snapshot_open_stale(tikv_client* client, uint32_t staleness_ms);
uint64_t tikv_snapshot_timestamp(const tikv_snapshot* snapshot);
tikv_future* tikv_snapshot_get(tikv_snapshot* snapshot, tikv_bytes key);
tikv_future* tikv_snapshot_batch_get(tikv_snapshot* snapshot, const tikv_bytes* keys, size_t count);
tikv_future* tikv_snapshot_scan(tikv_snapshot* snapshot, tikv_range range, uint32_t limit,
                                uint32_t flags);
void tikv_snapshot_destroy(tikv_snapshot* snapshot);

// ---- Raw keys ----
//
// Calls in flight together have no order.  Batches and ranges are not atomic.  A `ttl_s` of 0 means
// no expiry; others need stores with storage.enable-ttl.

tikv_future* tikv_raw_get(tikv_client* client, tikv_bytes key);
tikv_future* tikv_raw_batch_get(tikv_client* client, const tikv_bytes* keys, size_t count);
tikv_future* tikv_raw_scan(tikv_client* client, tikv_range range, uint32_t limit, uint32_t flags);
// Gives a number: the seconds that are left, 0 without expiry, or -1 if there is no such key.
tikv_future* tikv_raw_get_ttl(tikv_client* client, tikv_bytes key);
tikv_future* tikv_raw_put(tikv_client* client, tikv_bytes key, tikv_bytes value, uint32_t ttl_s);
tikv_future* tikv_raw_batch_put(tikv_client* client, const tikv_pair* pairs, size_t count,
                                uint32_t ttl_s);
tikv_future* tikv_raw_delete(tikv_client* client, tikv_bytes key);
tikv_future* tikv_raw_batch_delete(tikv_client* client, const tikv_bytes* keys, size_t count);
tikv_future* tikv_raw_delete_range(tikv_client* client, tikv_range range);
// Sets the key if it holds `expected`, where NULL means absent.  Gives a number, 1 if it has, and
// the previous value.  It is atomic with respect to this library's puts and deletes of keys.
tikv_future* tikv_raw_compare_and_swap(tikv_client* client, tikv_bytes key,
                                       const tikv_bytes* expected, tikv_bytes value,
                                       uint32_t ttl_s);

// ---- Watches ----

// Only for transactional keys.
typedef struct tikv_watch_options {
  size_t struct_size;
  uint64_t after;     // Changes after this position are delivered.  0: now.
  const char* epoch;  // That came with the position.
  // Holds garbage collection at the position, under this name, until so long after the watch ends.
  const char* gc_hold;
  uint32_t gc_hold_ttl_s;  // 0: an hour.
  bool snapshot;           // Begins with the pairs as of `after`.
  bool old_values;
  bool immediate;  // Rows as they commit, at least once, instead of whole transactions in order.
} tikv_watch_options;

typedef struct tikv_watch_row {
  tikv_bytes key, value, old_value;
  uint64_t start_ts, commit_ts;  // 0 in a snapshot, and for raw keys.
  uint64_t expires_at;           // Of a raw key with a TTL, in seconds since 1970.
  bool deleted;
} tikv_watch_row;

typedef enum tikv_event_kind {
  TIKV_EVENT_SNAPSHOT = 0,     // `rows`: the next pairs as of `timestamp`.
  TIKV_EVENT_TRANSACTION = 1,  // `rows`: what one transaction has committed at `timestamp`.
  TIKV_EVENT_ROWS = 2,         // `rows`: of an immediate or raw watch.
  TIKV_EVENT_PROGRESS = 3,     // `timestamp` and `epoch`: a position from which a watch can resume.
  // Keys of [start, end) have changed without versions: read them again.
  TIKV_EVENT_RANGE_DELETED = 4,
  TIKV_EVENT_RANGE_IMPORTED = 5,
  TIKV_EVENT_LIVE = 6,  // Raw keys: every later write is delivered, or covered by a gap.
  TIKV_EVENT_GAP = 7,   // Raw keys: changes in [start, end) may have been missed.
} tikv_event_kind;

typedef struct tikv_watch_event {
  tikv_event_kind kind;
  bool more;  // The next event continues this transaction.
  uint64_t timestamp;
  const tikv_watch_row* rows;
  size_t row_count;
  tikv_bytes start, end;
  const char* epoch;
} tikv_watch_event;

// Gives a watch of the client's kind of keys, with a thread and connections of its own.  `options`
// may be NULL.
tikv_future* tikv_watch_open(tikv_client* client, tikv_range range,
                             const tikv_watch_options* options);
// Gives at least one event.  One call at a time.  A timeout or a cancellation loses no event; other
// errors are final.
tikv_future* tikv_watch_next(tikv_watch* watch);
size_t tikv_future_events(tikv_future* future, const tikv_watch_event** events);
void tikv_watch_destroy(tikv_watch* watch);

#ifdef __cplusplus
}
#endif
// NOLINTEND
