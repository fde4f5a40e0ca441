#include "server/raftstore/peer/read_context.h"

#include <algorithm>

#include "lib/base/bytes.h"

namespace tikv::server {

void ReadContext::Include(const ReadFence& more) {
  ReadFence wide{more.ts, more.lower.substr(0, kMaxKeyBytes), more.upper.substr(0, kMaxKeyBytes)};
  if (more.upper.size() > kMaxKeyBytes) wide.upper = PrefixEnd(wide.upper);
  if (fence.has_value()) {
    wide.ts = std::max(wide.ts, fence->ts);
    if (fence->lower < wide.lower) wide.lower = fence->lower;
    if (fence->upper.empty() || (!wide.upper.empty() && fence->upper > wide.upper)) {
      wide.upper = fence->upper;
    }
  }
  fence = std::move(wide);
}

std::string ReadContext::Encode() const {
  std::string out;
  for (const uint64_t number : {peer, sequence, term}) PutBig64(&out, number);
  if (!fence.has_value()) return out;
  out.push_back(fenced ? 1 : 0);
  PutBig64(&out, fence->ts);
  PutVarint(&out, fence->lower.size());
  return out + fence->lower + fence->upper;
}

std::optional<ReadContext> ReadContext::Decode(std::string_view bytes) {
  if (bytes.size() < 24) return std::nullopt;
  ReadContext context{GetBig64(bytes), GetBig64(bytes.substr(8)), GetBig64(bytes.substr(16))};
  bytes.remove_prefix(24);
  if (bytes.empty()) return context;
  if (bytes.size() < 9) return std::nullopt;
  context.fenced = bytes[0] == 1;
  const uint64_t ts = GetBig64(bytes.substr(1));
  bytes.remove_prefix(9);
  const std::optional<uint64_t> lower = GetVarint(&bytes);
  if (!lower.has_value() || *lower > bytes.size() || bytes.size() > 2 * kMaxKeyBytes) {
    return std::nullopt;
  }
  context.fence = {ts, std::string(bytes.substr(0, *lower)), std::string(bytes.substr(*lower))};
  return context;
}

}  // namespace tikv::server
