#include "server/service/load_sampling.h"

#include <string>

namespace tikv::server {

void NamedKeys::Add(std::string_view key) {
  if (key.empty()) return;
  first_ = keys_++ == 0 ? key : std::min(first_, key);
  last_ = std::max(last_, key);
}

LoadSample NamedKeys::Sample(Method method, const kvrpcpb::Context& context,
                             uint32_t weight) const {
  const MethodInfo& info = kMethods[static_cast<size_t>(method)];
  return {.region = RegionId(context.region_id()),
          .peer = PeerId(context.peer().id()),
          .version = context.region_epoch().version(),
          .weight = weight,
          .write = info.work != MethodWork::kRead,
          .raw = info.label.starts_with("raw_"),
          .keys = keys_,
          .first_key = std::string(first_.substr(0, LoadSample::kMaxKeyBytes)),
          .last_key = std::string(last_.substr(0, LoadSample::kMaxKeyBytes))};
}

}  // namespace tikv::server
