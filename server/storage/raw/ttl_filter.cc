#include "server/storage/raw/ttl_filter.h"

#include <string_view>

#include "protocol/keyspace.h"
#include "server/codec/keys.h"

namespace tikv::server {

class TtlFilterFactory::Filter : public engine::CompactionFilter {
 public:
  Filter(TtlFilterFactory* owner, uint64_t now) : owner_(owner), now_(now) {}

  bool ShouldDrop(std::string_view key, std::string_view value) override {
    const uint64_t expires_at = owner_->ExpiresAt(key, value);
    if (expires_at == 0 || expires_at > now_) return false;
    owner_->dropped_.fetch_add(1, std::memory_order_relaxed);
    owner_->dropped_bytes_.fetch_add(key.size() + value.size(), std::memory_order_relaxed);
    return true;
  }

 private:
  TtlFilterFactory* owner_;
  uint64_t now_;
};

bool TtlFilterFactory::MayExpire(std::string_view key) const {
  if (key.empty() || key.front() != kDataPrefix) return false;
  return codec_.version() != ApiVersion::kV2 ||
         (key.size() >= 2 && key[1] == protocol::kRawKeyMode);
}

uint64_t TtlFilterFactory::ExpiresAt(std::string_view key, std::string_view value) const {
  if (!MayExpire(key)) return 0;
  const absl::StatusOr<RawValue> decoded = codec_.Decode(value);
  if (!decoded.ok()) return 0;
  return decoded->deleted ? 1 : decoded->expires_at;
}

std::unique_ptr<engine::CompactionFilter> TtlFilterFactory::NewFilter() {
  if (!codec_.ttl_enabled()) return nullptr;
  return std::make_unique<Filter>(this, static_cast<uint64_t>(clock_->Wall().seconds()));
}

}  // namespace tikv::server
