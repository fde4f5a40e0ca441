#include "lib/rpc/flow_control.h"

#include "lib/base/check.h"
#include "lib/rpc/server_state.h"

namespace tikv::rpc {
namespace {

size_t HeldBytes(const Call& call) {
  size_t bytes = call.reader.buffered_bytes() + call.owned.size() + call.backlog.size();
  if (call.inflating) bytes += call.inflating->held_bytes();
  return bytes;
}

}  // namespace

FlowControl::~FlowControl() { CHECK(unfinished_bytes_ == 0 && granted_bytes_ == 0); }

bool FlowControl::Charge(Call& call) {
  Discharge(call);
  const ServerLimits& limits = server_.options.limits;
  const size_t bytes = HeldBytes(call);
  const uint64_t total = server_.stats.unfinished_bytes.load(std::memory_order_relaxed);
  // A small request gets in while others fill the server.  What inflates has no window that bounds
  // it.
  constexpr size_t kSmall = 64 << 10;
  const bool alone = unfinished_bytes_ == 0 && (total == 0 || (!call.inflating && bytes <= kSmall));
  if (!alone && (unfinished_bytes_ + bytes > limits.max_unfinished_bytes_per_connection ||
                 total + bytes > limits.max_unfinished_bytes)) {
    return false;
  }
  call.charged = bytes;
  unfinished_bytes_ += bytes;
  server_.stats.unfinished_bytes.fetch_add(bytes, std::memory_order_relaxed);
  return true;
}

void FlowControl::Discharge(Call& call) {
  if (call.charged == 0) return;
  CHECK_LE(call.charged, unfinished_bytes_);
  unfinished_bytes_ -= call.charged;
  server_.stats.unfinished_bytes.fetch_sub(call.charged, std::memory_order_relaxed);
  call.charged = 0;
}

void FlowControl::RequestGrant(Call& call) {
  if (call.granted || call.wants_grant) return;
  // nghttp2 renews credit when half of the window is used: up to there a message needs no help.
  const size_t bytes = call.reader.message_bytes() + MessageReader::kPrefixBytes;
  if (bytes < server_.options.limits.stream_window_bytes / 2 || TryGrant(call)) return;
  call.wants_grant = true;
  waiting_.Push(CallRef(&call));
}

bool FlowControl::TryGrant(Call& call) {
  const size_t bytes = call.reader.message_bytes();
  const size_t limit = server_.options.limits.max_unfinished_bytes_per_connection;
  if (granted_bytes_ > 0 && granted_bytes_ + bytes > limit) return false;
  call.granted = true;
  call.grant_bytes = bytes;
  granted_bytes_ += bytes;
  Discharge(call);
  return true;
}

// Among all connections only what has come counts: by their claims alone, a few calls of five bytes
// each could take the room of everybody.
bool FlowControl::ChargeGranted(Call& call) {
  CHECK(call.granted);
  const size_t held = HeldBytes(call);
  if (held <= call.grant_counted) return true;
  const size_t more = held - call.grant_counted;
  const uint64_t others =
      server_.granted_bytes.fetch_add(more, std::memory_order_relaxed) - call.grant_counted;
  call.grant_counted = held;
  return others == 0 || others + held <= server_.options.limits.max_unfinished_bytes;
}

bool FlowControl::ReleaseGrant(Call& call) {
  call.wants_grant = false;
  if (!std::exchange(call.granted, false)) return false;
  CHECK_LE(call.grant_bytes, granted_bytes_);
  granted_bytes_ -= call.grant_bytes;
  server_.granted_bytes.fetch_sub(std::exchange(call.grant_counted, 0), std::memory_order_relaxed);
  return true;
}

CallRef FlowControl::GrantNext() {
  while (!waiting_.empty() && !waiting_.front()->wants_grant) waiting_.Pop();
  if (waiting_.empty() || !TryGrant(*waiting_.front().get())) return {};
  waiting_.front()->wants_grant = false;
  return waiting_.Pop();
}

// A granted message gets credit for what it holds too, but not for what may wait behind it.
size_t FlowControl::TakeCredit(Call& call) {
  size_t held = call.reader.buffered_bytes() + call.backlog.size();
  if (call.granted) held -= std::min(held, call.grant_bytes);
  return call.unconsumed <= held ? 0 : std::exchange(call.unconsumed, held) - held;
}

}  // namespace tikv::rpc
