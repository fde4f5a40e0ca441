#include "server/service/call_recorder.h"

#include <nlohmann/json.hpp>
#include <utility>

#include "lib/base/bytes.h"

namespace tikv::server {
namespace {

int64_t Micros(Duration d) {
  return std::chrono::duration_cast<std::chrono::microseconds>(d).count();
}

// Between two moments that were both reached.
Duration Between(MonotonicTime from, MonotonicTime to) {
  if (from == MonotonicTime() || to == MonotonicTime()) return Duration::zero();
  return std::max(Duration::zero(), to - from);
}

}  // namespace

CallStages StagesOf(const RequestTrace& trace, MonotonicTime end) {
  CallStages out;
  const WriteStages& write = trace.write;
  out.total = end - trace.begin;
  out.wait = Between(trace.begin, trace.read_begin);
  out.read = Between(trace.read_begin, trace.read_end);
  // A compare-and-swap reads before it writes.
  const MonotonicTime ready = trace.read_end == MonotonicTime() ? trace.begin : trace.read_end;
  out.queue = Between(ready, write.proposed);
  out.propose = Between(write.proposed, write.logged);
  out.log = Between(write.logged, write.persisted);
  out.replicate = Between(write.persisted, write.committed);
  out.apply = Between(write.committed, write.applied);
  const MonotonicTime last = write.applied == MonotonicTime() ? trace.read_end : write.applied;
  out.reply = Between(last, end);
  // Answered by the thread that decoded it: all of it was reading.
  const bool inline_read = last == MonotonicTime() && write.proposed == MonotonicTime() &&
                           trace.read_begin == MonotonicTime();
  if (inline_read) out.read = out.total;
  return out;
}

std::string ToJson(const std::vector<RecordedCall>& calls) {
  nlohmann::json out = nlohmann::json::array();
  for (const RecordedCall& call : calls) {
    const CallStages& s = call.stages;
    out.push_back({{"type", MethodLabel(call.method)},
                   {"region", call.region},
                   {"peer", call.peer},
                   {"client", call.client},
                   {"key", call.key},
                   {"total_us", Micros(s.total)},
                   {"stages_us",
                    {{"wait", Micros(s.wait)},
                     {"read", Micros(s.read)},
                     {"queue", Micros(s.queue)},
                     {"propose", Micros(s.propose)},
                     {"log", Micros(s.log)},
                     {"replicate", Micros(s.replicate)},
                     {"apply", Micros(s.apply)},
                     {"reply", Micros(s.reply)}}}});
  }
  return out.dump();
}

CallRecorder::CallRecorder(Clock* clock, Executor* executor) : clock_(clock), executor_(executor) {}

void CallRecorder::SetSlowLog(log::Logger log, Duration threshold) {
  std::lock_guard lock(mutex_);
  slow_log_ = std::move(log);
  threshold_ = threshold;
  UpdateLeast();
}

void CallRecorder::SetThreshold(Duration threshold) {
  std::lock_guard lock(mutex_);
  threshold_ = threshold;
  UpdateLeast();
}

void CallRecorder::UpdateLeast() {
  int64_t least = threshold_.count() > 0 ? threshold_.count() : INT64_MAX;
  for (const auto& [id, trace] : traces_) {
    least = std::min<int64_t>(least, trace.order.slower_than.count());
  }
  least_.store(least, std::memory_order_relaxed);
}

void CallRecorder::Record(const CallTrace& call, MonotonicTime end, std::string_view client) {
  RecordedCall recorded{call.method,         call.region, call.peer,
                        std::string(client), "?",         StagesOf(call.stages, end)};
  if (!redact_) {
    recorded.key = Hex(call.kept_key());
    if (call.key_bytes > CallTrace::kKeptKeyBytes) recorded.key += "...";
    if (mark_keys_) recorded.key = "‹" + recorded.key + "›";
  }
  std::vector<Running> complete;
  {
    std::lock_guard lock(mutex_);
    const Duration took = recorded.stages.total;
    if (threshold_.count() > 0 && took >= threshold_) LogSlow(recorded);
    for (auto it = traces_.begin(); it != traces_.end();) {
      Running& trace = it->second;
      const bool fits = took >= trace.order.slower_than &&
                        (!trace.order.method.has_value() || *trace.order.method == call.method);
      if (fits) trace.calls.push_back(recorded);
      if (trace.calls.size() < trace.order.count) {
        ++it;
        continue;
      }
      complete.push_back(std::move(trace));
      it = traces_.erase(it);
    }
    if (!complete.empty()) UpdateLeast();
  }
  for (Running& trace : complete) {
    // Whoever asked formats them; not on a thread that serves requests.
    executor_->Post([done = std::move(trace.done), calls = std::move(trace.calls)]() mutable {
      std::move(done)(std::move(calls));
    });
  }
}

void CallRecorder::LogSlow(const RecordedCall& call) {
  if (!lines_.TryTake(clock_->Now())) {
    ++suppressed_;
    return;
  }
  const CallStages& s = call.stages;
  LOG_WARN(slow_log_, "slow request", {"type", MethodLabel(call.method)}, {"took", s.total},
           {"wait", s.wait}, {"read", s.read}, {"queue", s.queue}, {"propose", s.propose},
           {"log", s.log}, {"replicate", s.replicate}, {"apply", s.apply}, {"reply", s.reply},
           {"region_id", call.region}, {"peer_id", call.peer}, {"client", call.client},
           {"key", call.key}, {"suppressed", std::exchange(suppressed_, 0)});
}

bool CallRecorder::Trace(TraceOrder order, Callback<std::vector<RecordedCall>> done) {
  order.count = std::clamp<size_t>(order.count, 1, kMostTraced);
  const Duration patience = order.patience;
  uint64_t id = 0;
  {
    std::lock_guard lock(mutex_);
    if (traces_.size() >= kMostTraces) return false;
    id = next_trace_++;
    traces_.emplace(id, Running{order, {}, std::move(done)});
    UpdateLeast();
  }
  executor_->PostAfter(patience, [this, id] { EndTrace(id); });
  return true;
}

void CallRecorder::EndTraces() {
  std::map<uint64_t, Running> traces;
  {
    std::lock_guard lock(mutex_);
    traces = std::exchange(traces_, {});
    UpdateLeast();
  }
  for (auto& [id, trace] : traces) std::move(trace.done)(std::move(trace.calls));
}

void CallRecorder::EndTrace(uint64_t id) {
  std::unique_lock lock(mutex_);
  const auto ended = traces_.extract(id);
  if (ended.empty()) return;
  UpdateLeast();
  lock.unlock();
  std::move(ended.mapped().done)(std::move(ended.mapped().calls));
}

}  // namespace tikv::server
