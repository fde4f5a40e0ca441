// CallRecorder: which served requests were slow, and where their time went; for the slow log and
// for traces on demand.
#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <cstdint>
#include <cstring>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/callback.h"
#include "lib/env/clock.h"
#include "lib/env/executor.h"
#include "lib/env/token_bucket.h"
#include "lib/log/logger.h"
#include "server/port/request_header.h"
#include "server/service/method.h"
#include "server/tenants/request_scope.h"
#include "server/tenants/throttle.h"

namespace tikv::server {

// A request under way; made where it is decoded, and alive until it is answered.  Plain values, so
// that it costs next to nothing: of the key only the beginning is kept.
struct CallTrace {
  static constexpr size_t kKeptKeyBytes = 48;

  CallTrace(Method m, MonotonicTime now) : method(m) { stages.begin = now; }

  template <class Request>
  void Describe(const Request& request) {
    const auto& context = request.context();
    region = context.region_id();
    peer = context.peer().id();
    const std::string& first = FirstKey(request);
    key_bytes = first.size();
    std::memcpy(key.data(), first.data(), std::min(first.size(), key.size()));
  }
  // For a thread to read, or for a write to be through with all that it needs; 0: it need not wait.
  Duration Waited(MonotonicTime end) const {
    // Who waits for a key waits for other clients, however much time the store has.
    const MonotonicTime from = std::max(stages.begin, stages.latched);
    if (stages.read_begin != MonotonicTime()) return stages.read_begin - from;
    return stages.write.proposed != MonotonicTime() ? end - from - throttled : Duration(0);
  }
  std::string_view kept_key() const { return {key.data(), std::min(key_bytes, key.size())}; }

  const Method method;
  uint64_t region = 0;
  uint64_t peer = 0;
  size_t key_bytes = 0;
  std::array<char, kKeptKeyBytes> key;
  RequestTrace stages;
  Duration throttled{0};            // For how long a quota held the reply back.
  std::shared_ptr<Throttle> payer;  // Null unless a tenant is charged for it.
  Charge charge;
  absl::Status refusal;   // Of the tenant gate, for unary calls whose reply has no place for it.
  PlainRanges scan_only;  // As TenantVerdict::only.

 private:
  template <class Request>
  static const std::string& FirstKey(const Request& request) {
    static const std::string none;
    if constexpr (requires { request.key(); }) {
      return request.key();
    } else if constexpr (requires { request.start_key(); }) {
      return request.start_key();
    } else if constexpr (requires { request.pairs(0).key(); }) {
      return request.pairs_size() > 0 ? request.pairs(0).key() : none;
    } else if constexpr (requires { request.mutations(0); }) {
      return request.mutations_size() > 0 ? request.mutations(0).key() : none;
    } else if constexpr (requires { request.keys(0); }) {
      return request.keys_size() > 0 ? request.keys(0) : none;
    } else if constexpr (requires { request.ranges(0).start_key(); }) {
      return request.ranges_size() > 0 ? request.ranges(0).start_key() : none;
    } else if constexpr (requires { request.ranges(0).start(); }) {
      return request.ranges_size() > 0 ? request.ranges(0).start() : none;
    } else {
      return none;
    }
  }
};

// Where the time of one request went.  Parts that it did not pass are zero.
struct CallStages {
  Duration total{0};
  Duration wait{0};  // For a thread to read, or for leave to.
  Duration read{0};
  Duration queue{0};      // For the raft thread, until Raft had it.
  Duration propose{0};    // With others, until the log was written.
  Duration log{0};        // This store's log.
  Duration replicate{0};  // Until enough other stores had it too.
  Duration apply{0};
  Duration reply{0};
};
CallStages StagesOf(const RequestTrace& trace, MonotonicTime end);

// One request that was recorded.
struct RecordedCall {
  Method method;
  uint64_t region = 0;
  uint64_t peer = 0;
  std::string client;
  std::string key;  // In hex, "..." at the end if there is more; "?" when redacted.
  CallStages stages;
};
// A JSON array, times in microseconds.
std::string ToJson(const std::vector<RecordedCall>& calls);

// Which requests a trace collects.
struct TraceOrder {
  size_t count = 100;
  std::optional<Method> method;
  Duration slower_than{0};
  Duration patience = std::chrono::seconds(10);
};

// Thread-safe.  Recording is cheap but takes a lock; Wants(), which every request asks, is one
// load.
class CallRecorder {
 public:
  static constexpr size_t kMostTraces = 16;      // At a time.
  static constexpr size_t kMostTraced = 10'000;  // Calls of one trace.
  static constexpr double kLinesPerSecond = 10;  // Of the slow log; with bursts of five times that.

  // Both must outlive this object.  `executor` ends traces that lose patience.
  CallRecorder(Clock* clock, Executor* executor);

  // Where slow requests are logged, and from which time on they are slow; 0: none.
  void SetSlowLog(log::Logger log, Duration threshold);
  void SetThreshold(Duration threshold);
  void SetRedaction(bool redact) { redact_ = redact; }
  // Keys stand between ‹ and ›, for tools that redact logs afterwards.
  void SetKeyMarkers(bool mark) { mark_keys_ = mark; }

  bool Wants(Duration took) const { return took.count() >= least_.load(std::memory_order_relaxed); }
  void Record(const CallTrace& call, MonotonicTime end, std::string_view client);

  // The next calls of this kind; `done` has as many as came before patience ended, on any thread.
  // False, and `done` is dropped, while too many traces run.
  bool Trace(TraceOrder order, Callback<std::vector<RecordedCall>> done);
  // All that run end with what they have.
  void EndTraces();

 private:
  struct Running {
    TraceOrder order;
    std::vector<RecordedCall> calls;
    Callback<std::vector<RecordedCall>> done;
  };

  void UpdateLeast();  // REQUIRES: mutex_ held.
  void LogSlow(const RecordedCall& call);
  void EndTrace(uint64_t id);

  Clock* const clock_;
  Executor* const executor_;
  std::atomic<int64_t> least_{INT64_MAX};  // Nobody wants to know of calls faster than this.
  std::atomic<bool> redact_{false};
  std::atomic<bool> mark_keys_{false};

  std::mutex mutex_;
  // Guarded by mutex_.
  log::Logger slow_log_;
  Duration threshold_{0};
  TokenBucket<MonotonicTime> lines_{kLinesPerSecond, 5 * kLinesPerSecond};
  uint64_t suppressed_ = 0;
  uint64_t next_trace_ = 1;
  std::map<uint64_t, Running> traces_;
};

}  // namespace tikv::server
