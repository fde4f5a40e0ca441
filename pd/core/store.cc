#include "pd/core/store.h"

#include <algorithm>
#include <cctype>

#include "lib/base/cluster_format.h"
#include "lib/base/status.h"
#include "proto/extension_fields.h"
#include "protocol/announcement.h"

namespace tikv::pd {
namespace {

bool EqualIgnoringCase(std::string_view a, std::string_view b) {
  return std::equal(a.begin(), a.end(), b.begin(), b.end(),
                    [](char x, char y) { return std::tolower(x) == std::tolower(y); });
}

// Sets or adds one label of the descriptor; an empty value removes it.
void MergeLabel(metapb::Store* store, const std::string& key, const std::string& value) {
  auto* labels = store->mutable_labels();
  auto it = std::find_if(labels->begin(), labels->end(),
                         [&](const auto& l) { return EqualIgnoringCase(l.key(), key); });
  if (it != labels->end() && value.empty()) {
    labels->erase(it);
  } else if (it != labels->end()) {
    it->set_value(value);
  } else if (!value.empty()) {
    auto* l = store->add_labels();
    l->set_key(key);
    l->set_value(value);
  }
}

absl::Status NoSuchStore(StoreId id) {
  return NotFound("[PD:core:ErrStoreNotFound]store {} not found", id.value);
}

absl::Status Gone(StoreId id) {
  return OutOfRange("[PD:core:ErrStoreRemoved]store {} has been removed", id.value);
}

}  // namespace

std::string_view StoreInfo::Label(std::string_view key) const {
  for (const auto& l : meta.labels()) {
    if (EqualIgnoringCase(l.key(), key)) return l.value();
  }
  return {};
}

absl::Status LabelRule::Check(const metapb::Store& store) const {
  if (!strict) return absl::OkStatus();
  for (const std::string& key : keys) {
    const auto is_it = [&](const auto& label) { return EqualIgnoringCase(label.key(), key); };
    if (std::none_of(store.labels().begin(), store.labels().end(), is_it)) {
      return FailedPrecondition(
          "label configuration is incorrect: with strictly-match-label, a store needs the label {}",
          key);
    }
  }
  for (const auto& label : store.labels()) {
    const auto is_it = [&](const std::string& key) { return EqualIgnoringCase(label.key(), key); };
    if (label.key() != "engine" && std::ranges::none_of(keys, is_it)) {
      return FailedPrecondition(
          "label configuration is incorrect: with strictly-match-label, the label {} must be one "
          "of location-labels",
          label.key());
    }
  }
  return absl::OkStatus();
}

void StoreInfo::KeepVolatile(const StoreInfo& old) {
  stats = old.stats;
  pause_leader_in = old.pause_leader_in;
  pause_leader_out = old.pause_leader_out;
  slow_evicted = old.slow_evicted;
  // The disk may still hold one of the future (ForgetFuture).
  meta.set_last_heartbeat(old.meta.last_heartbeat());
  persisted_heartbeat_ms = std::min(persisted_heartbeat_ms, old.persisted_heartbeat_ms);
}

uint64_t StoreInfo::AnnouncedSetting(std::string_view name, uint64_t by_default) const {
  for (const pdpb::RecordPair& pair : stats.op_latencies()) {
    if (pair.key() == name) return pair.value();
  }
  return by_default;
}

int StoreInfo::format_version() const { return protocol::FormatOf(meta); }

int StoreTable::UsableFormat(int cluster_format, const std::set<uint64_t>& ignored) const {
  int usable = cluster_format;
  for (const auto& [id, store] : stores_) {
    if (!store.removed() && !ignored.contains(id))
      usable = std::min(usable, store.format_version());
  }
  return usable;
}

int64_t StoreInfo::uptime_s() const {
  const int64_t last = heartbeat_ms() / 1000;
  return meta.start_timestamp() > 0 && last > meta.start_timestamp() ? last - meta.start_timestamp()
                                                                     : 0;
}

std::string_view StoreInfo::StateName(int64_t now_ms, int64_t max_down_ms) const {
  if (removed()) return "Tombstone";
  if (removing()) return "Offline";
  if (silent_ms(now_ms) > max_down_ms) return "Down";
  if (disconnected(now_ms)) return "Disconnected";
  return "Up";
}

bool StoreInfo::LowSpace(double low_space_ratio, size_t cluster_regions) const {
  if (stats.capacity() == 0) return false;  // Nothing reported yet.
  constexpr uint64_t kSmallClusterFree = 8ULL << 30;
  if (cluster_regions < 100 && stats.available() > kSmallClusterFree) return false;
  const double free = static_cast<double>(stats.available()) / stats.capacity();
  return free < 1 - low_space_ratio;
}

const StoreInfo* StoreTable::Find(StoreId id) const {
  auto it = index_.find(id.value);
  return it == index_.end() ? nullptr : it->second;
}

StoreInfo* StoreTable::FindMutable(StoreId id) {
  spaces_.clear();
  auto it = index_.find(id.value);
  return it == index_.end() ? nullptr : it->second;
}

StoreInfo& StoreTable::FindOrAdd(uint64_t id) {
  spaces_.clear();
  return *(index_[id] = &stores_[id]);
}

void StoreTable::Erase(StoreId id) {
  spaces_.clear();
  index_.erase(id.value);
  stores_.erase(id.value);
}

absl::StatusOr<StoreInfo*> StoreTable::Get(StoreId id) {
  StoreInfo* s = FindMutable(id);
  if (s == nullptr) return NoSuchStore(id);
  return s;
}

absl::StatusOr<const StoreInfo*> StoreTable::Get(StoreId id) const {
  const StoreInfo* s = Find(id);
  if (s == nullptr) return NoSuchStore(id);
  return s;
}

size_t StoreTable::up_count() const {
  return std::count_if(stores_.begin(), stores_.end(), [](const auto& s) { return s.second.up(); });
}

std::optional<Version> StoreTable::LowestVersion() const {
  std::optional<Version> lowest;
  for (const auto& [id, s] : stores_) {
    if (s.removed()) continue;
    auto v = Version::Parse(s.meta.version());
    if (v.ok() && (!lowest || *v < *lowest)) lowest = *v;
  }
  return lowest;
}

double StoreTable::LevelAvailable(const StoreInfo& store) const {
  if (spaces_.empty()) {
    for (const auto& [id, s] : stores_) {
      if (!s.removed()) spaces_.push_back({{s.stats.capacity(), s.stats.available()}});
    }
    std::ranges::sort(spaces_, {}, &Space::bytes);
    long double sum = 0;
    for (Space& space : spaces_) space.available_so_far = sum += space.bytes.second;
  }
  const uint64_t capacity = store.stats.capacity(), own = store.stats.available();
  const uint64_t noise = capacity / 100;
  const std::pair low(capacity, own - std::min(own, noise));
  const std::pair high(capacity, own + std::min(UINT64_MAX - own, noise));
  const auto first = std::ranges::lower_bound(spaces_, low, {}, &Space::bytes);
  const auto end = std::ranges::upper_bound(spaces_, high, {}, &Space::bytes);
  if (first == end) return static_cast<double>(own);
  const long double sum =
      std::prev(end)->available_so_far - first->available_so_far + first->bytes.second;
  return static_cast<double>(sum / (end - first));
}

void StoreTable::Load(metapb::Store store) {
  StoreInfo& s = FindOrAdd(store.id());
  s.meta = std::move(store);
  s.persisted_heartbeat_ms = s.heartbeat_ms();
}

void StoreTable::ForgetFuture(int64_t now_ms) {
  for (auto& [id, s] : stores_) {
    if (s.heartbeat_ms() <= now_ms) continue;
    s.meta.set_last_heartbeat(now_ms * 1'000'000);
    s.persisted_heartbeat_ms = now_ms;
  }
}

namespace {

// What is kept of a store, and shown and sent whole to whoever asks.
absl::Status CheckSizes(const metapb::Store& store) {
  constexpr size_t kMaxText = 1024;
  if (store.address().empty())
    return InvalidArgument("invalid put store {}: no address", store.id());
  for (const std::string* text : {&store.address(), &store.peer_address(), &store.status_address(),
                                  &store.version(), &store.git_hash(), &store.deploy_path()}) {
    if (text->size() > kMaxText) {
      return InvalidArgument("invalid put store {}: a field has {} bytes, limit: {}", store.id(),
                             text->size(), kMaxText);
    }
  }
  if (store.labels_size() > 256) {
    return InvalidArgument("invalid put store {}: {} labels, limit: 256", store.id(),
                           store.labels_size());
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<const StoreInfo*> StoreTable::Put(const metapb::Store& store,
                                                 const Version& cluster_version, int64_t now_ms,
                                                 const LabelRule& rule) {
  if (store.id() == 0) return InvalidArgument("invalid put store {}", store.ShortDebugString());
  RETURN_IF_ERROR(CheckSizes(store));
  ASSIGN_OR_RETURN(Version version, Version::Parse(store.version()));
  if (!version.CompatibleWith(cluster_version)) {
    return InvalidArgument("version should compatible with version  {}, got {}",
                           cluster_version.Text(), version.Text());
  }
  const StoreInfo* known = Find(StoreId(store.id()));
  if (known != nullptr && known->removed()) {
    return OutOfRange("store is tombstone");
  }
  for (const auto& [id, other] : stores_) {
    if (id == store.id() || other.removed() || other.meta.address() != store.address()) continue;
    // A destroyed machine may come back under its old address as a new store.
    if (other.removing() && other.meta.physically_destroyed()) continue;
    return FailedPrecondition("duplicated store address: {}, already registered by {}",
                              store.ShortDebugString(), other.meta.ShortDebugString());
  }
  for (const auto& l : store.labels()) RETURN_IF_ERROR(CheckLabel(l.key(), l.value()));
  // A known store keeps the labels that it does not name.
  metapb::Store labelled = known != nullptr ? known->meta : metapb::Store();
  for (const auto& l : store.labels()) MergeLabel(&labelled, l.key(), l.value());
  RETURN_IF_ERROR(rule.Check(labelled));

  StoreInfo& s = FindOrAdd(store.id());
  if (known == nullptr) {
    s.meta = store;
    s.meta.set_state(metapb::Up);
    s.meta.set_node_state(metapb::Preparing);
    s.meta.set_physically_destroyed(false);
    if (s.meta.last_heartbeat() == 0) s.meta.set_last_heartbeat(now_ms * 1'000'000);
    return &s;
  }
  s.meta.set_address(store.address());
  s.meta.set_version(store.version());
  s.meta.set_peer_address(store.peer_address());
  s.meta.set_status_address(store.status_address());
  s.meta.set_git_hash(store.git_hash());
  ReplaceExtension(&s.meta, ExtensionOf<replicapb::ServerFields>(store));
  s.meta.set_deploy_path(store.deploy_path());
  s.meta.set_start_timestamp(store.start_timestamp());
  *s.meta.mutable_labels() = labelled.labels();
  return &s;
}

absl::Status StoreTable::Heartbeat(const pdpb::StoreStats& stats, int64_t now_ms) {
  StoreInfo* s = FindMutable(StoreId(stats.store_id()));
  if (s == nullptr) return NotFound("store {} not found", stats.store_id());
  if (s->removed()) return OutOfRange("store is tombstone");
  // More used than there is room happens: the capacity can be configured.
  if (stats.capacity() < stats.available()) {
    return InvalidArgument(
        "store {} reports capacity {}, which is less than its available space {}", stats.store_id(),
        stats.capacity(), stats.available());
  }
  s->stats = stats;
  auto& damaged = *s->stats.mutable_damaged_regions_id();
  std::sort(damaged.begin(), damaged.end());
  s->meta.set_last_heartbeat(now_ms * 1'000'000);
  if (s->meta.start_timestamp() == 0) s->meta.set_start_timestamp(stats.start_time());
  return absl::OkStatus();
}

absl::Status StoreTable::Remove(StoreId id, bool destroyed, uint64_t needed) {
  ASSIGN_OR_RETURN(StoreInfo * s, Get(id));
  if (s->removed()) return Gone(id);
  if (s->removing()) {
    // Only the force flag may be added later.
    if (destroyed) s->meta.set_physically_destroyed(true);
    return absl::OkStatus();
  }
  if (!destroyed && up_count() - 1 < needed) {
    return FailedPrecondition(
        "[PD:core:ErrStoresNotEnough]can not remove store {} since the number of up stores would "
        "be {} while need {}",
        id.value, up_count() - 1, needed);
  }
  s->meta.set_state(metapb::Offline);
  s->meta.set_node_state(metapb::Removing);
  s->meta.set_physically_destroyed(destroyed);
  return absl::OkStatus();
}

absl::Status StoreTable::Restore(StoreId id) {
  ASSIGN_OR_RETURN(StoreInfo * s, Get(id));
  if (s->removed()) return Gone(id);
  if (s->meta.physically_destroyed()) {
    return FailedPrecondition("[PD:core:ErrStoreDestroyed]store {} has been physically destroyed",
                              id.value);
  }
  if (s->up()) return absl::OkStatus();
  s->meta.set_state(metapb::Up);
  s->meta.set_node_state(metapb::Serving);
  return absl::OkStatus();
}

absl::Status StoreTable::Bury(StoreId id, size_t region_count) {
  ASSIGN_OR_RETURN(StoreInfo * s, Get(id));
  if (s->removed()) return absl::OkStatus();
  if (s->up()) {
    return FailedPrecondition(
        "[PD:core:ErrStoreIsUp]store {} is still up, please remove store "
        "gracefully",
        id.value);
  }
  if (region_count > 0) {
    return FailedPrecondition("store {} still holds {} regions", id.value, region_count);
  }
  s->meta.set_state(metapb::Tombstone);
  s->meta.set_node_state(metapb::Removed);
  return absl::OkStatus();
}

absl::Status StoreTable::Serve(StoreId id) {
  ASSIGN_OR_RETURN(StoreInfo * s, Get(id));
  if (s->preparing()) s->meta.set_node_state(metapb::Serving);
  return absl::OkStatus();
}

absl::Status StoreTable::SetLabels(StoreId id, const std::map<std::string, std::string>& labels,
                                   bool replace, const LabelRule& rule) {
  for (const auto& [key, value] : labels) RETURN_IF_ERROR(CheckLabel(key, value));
  StoreInfo* s = FindMutable(id);
  if (s == nullptr) {
    return NotFound("[PD:cluster:ErrInvalidStoreID]invalid store id {}, not found", id.value);
  }
  metapb::Store changed = s->meta;
  if (replace) changed.clear_labels();
  for (const auto& [key, value] : labels) MergeLabel(&changed, key, value);
  RETURN_IF_ERROR(rule.Check(changed));
  s->meta = std::move(changed);
  return absl::OkStatus();
}

absl::Status StoreTable::DeleteLabel(StoreId id, const std::string& key, const LabelRule& rule) {
  StoreInfo* s = FindMutable(id);
  if (s == nullptr) {
    return NotFound("[PD:cluster:ErrInvalidStoreID]invalid store id {}, not found", id.value);
  }
  if (s->Label(key).empty()) return NotFound("the label key {} does not exist", key);
  metapb::Store changed = s->meta;
  MergeLabel(&changed, key, "");
  RETURN_IF_ERROR(rule.Check(changed));
  s->meta = std::move(changed);
  return absl::OkStatus();
}

absl::Status StoreTable::SetWeight(StoreId id, double leader, double region) {
  ASSIGN_OR_RETURN(StoreInfo * s, Get(id));
  s->leader_weight = leader;
  s->region_weight = region;
  return absl::OkStatus();
}

namespace {

// Letters, digits, '-', '_', '.' and '/', with a letter or digit at both ends; keys may begin
// with '$'.
bool WellFormed(std::string_view text, bool key) {
  if (key && !text.empty() && text[0] == '$') text.remove_prefix(1);
  if (text.empty()) return !key;
  constexpr size_t kMaxLabel = 256;
  if (text.size() > kMaxLabel) return false;
  auto alnum = [](char c) { return std::isalnum(static_cast<unsigned char>(c)) != 0; };
  auto inner = [&](char c) { return alnum(c) || c == '-' || c == '_' || c == '.' || c == '/'; };
  return alnum(text.front()) && alnum(text.back()) && std::all_of(text.begin(), text.end(), inner);
}

}  // namespace

absl::Status CheckLabel(std::string_view key, std::string_view value) {
  if (!WellFormed(key, true)) {
    return InvalidArgument(
        "[PD:config:ErrInvalidLabel]label key: {} does not match format "
        "^[$]?[A-Za-z0-9]([-A-Za-z0-9_./]*[A-Za-z0-9])?$",
        key.substr(0, 64));
  }
  if (!WellFormed(value, false)) {
    return InvalidArgument(
        "[PD:config:ErrInvalidLabel]label value: {} does not match format "
        "^[-A-Za-z0-9]?([-A-Za-z0-9_./]*[A-Za-z0-9])?$",
        value.substr(0, 64));
  }
  return absl::OkStatus();
}

}  // namespace tikv::pd
