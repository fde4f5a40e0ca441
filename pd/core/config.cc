#include "pd/core/config.h"

#include <absl/strings/numbers.h>
#include <absl/strings/str_split.h>

#include <algorithm>
#include <nlohmann/json.hpp>

#include "lib/base/status.h"
#include "pd/core/config_defaults.h"
#include "pd/core/config_items.h"
#include "pd/core/config_keys.h"
#include "pd/core/config_ranges.h"
#include "pd/core/duration.h"
#include "pd/core/gc_config.h"
#include "pd/core/json.h"

namespace tikv::pd {
namespace {

using Json = Config::Json;

constexpr std::string_view kDisablePrefix = "schedule.disable-";

// Releases up to 0.2.0 stored their default for store-balance-rate as if a user had chosen it.
// Their documents lack the marker.
constexpr char kByteLimitsMarker[] = "byte-limits";
constexpr double kOldBalanceRate = 15;

// The store of a temporary limit, "add-peer-7" or "remove-peer-7"; nullopt for other keys.
std::optional<uint64_t> StoreOfLimitKey(const std::string& key) {
  for (const std::string prefix : {"add-peer-", "remove-peer-"}) {
    uint64_t store = 0;
    if (key.starts_with(prefix) && absl::SimpleAtoi(key.substr(prefix.size()), &store))
      return store;
  }
  return std::nullopt;
}

ScheduleConfig TypedSchedule(const Json& s) {
  auto number = [&](const char* item) { return s.at(item).get<uint64_t>(); };
  auto ratio = [&](const char* item) { return s.at(item).get<double>(); };
  auto on = [&](const char* item) { return s.at(item) == "true"; };
  auto ms = [&](const char* item) {
    return ParseDuration(s.at(item).get_ref<const std::string&>()).value_or(0) / 1'000'000;
  };
  ScheduleConfig c;
  c.max_snapshot_count = number("max-snapshot-count");
  c.max_pending_peer_count = number("max-pending-peer-count");
  c.leader_schedule_limit = number("leader-schedule-limit");
  c.region_schedule_limit = number("region-schedule-limit");
  c.replica_schedule_limit = number("replica-schedule-limit");
  c.hot_region_schedule_limit = number("hot-region-schedule-limit");
  c.hot_region_cache_hits_threshold = number("hot-region-cache-hits-threshold");
  c.max_movable_hot_peer_size_mib = number("max-movable-hot-peer-size");
  c.max_merge_region_size = number("max-merge-region-size");
  c.max_merge_region_keys = number("max-merge-region-keys");
  if (c.max_merge_region_keys == 0) {
    c.max_merge_region_keys = std::min<uint64_t>(c.max_merge_region_size, UINT32_MAX) * 10'000;
  }
  c.merge_schedule_limit = number("merge-schedule-limit");
  c.split_merge_interval_ms = ms("split-merge-interval");
  c.one_way_merge = on("enable-one-way-merge");
  c.cross_table_merge = on("enable-cross-table-merge");
  c.max_store_down_ms = ms("max-store-down-time");
  c.max_store_preparing_ms = ms("max-store-preparing-time");
  c.patrol_interval_ms = ms("patrol-region-interval");
  c.low_space_ratio = ratio("low-space-ratio");
  c.high_space_ratio = ratio("high-space-ratio");
  c.tolerant_size_ratio = ratio("tolerant-size-ratio");
  c.leader_by_size = s.at("leader-schedule-policy") == "size";
  c.remove_down = on("enable-remove-down-replica");
  c.replace_offline = on("enable-replace-offline-replica");
  c.make_up = on("enable-make-up-replica");
  c.remove_extra = on("enable-remove-extra-replica");
  c.location_replacement = on("enable-location-replacement");
  c.joint_consensus = on("enable-joint-consensus");
  c.allow_split = on("enable-tikv-split-region");
  c.halted = on("halt-scheduling");
  if (const double rate = ratio("store-balance-rate"); rate > 0) c.default_limit = {rate, rate};
  for (const auto& [store, limit] : s.at("store-limit").items()) {
    StoreLimit& l = c.store_limit[std::stoull(store)] = c.default_limit;
    if (limit.contains("add-peer")) l.add_peer = limit.at("add-peer").get<double>();
    if (limit.contains("remove-peer")) l.remove_peer = limit.at("remove-peer").get<double>();
  }
  return c;
}

}  // namespace

StoreLimit ScheduleConfig::LimitOf(StoreId store) const {
  auto it = store_limit.find(store.value);
  return it == store_limit.end() ? default_limit : it->second;
}

const Json& Config::Defaults() {
  static const Json* const kDefaults = new Json(Json::parse(kDefaultConfig));
  return *kDefaults;
}

Config::Config() : document_(std::make_unique<Json>(Defaults())) { Refresh(); }
Config::~Config() = default;
Config::Config(const Config& other) : document_(std::make_unique<Json>()) { *this = other; }
Config& Config::operator=(const Config& other) {
  *document_ = *other.document_;
  temporary_ = other.temporary_;
  schedule_ = other.schedule_;
  replication_ = other.replication_;
  dr_ = other.dr_;
  reject_leader_ = other.reject_leader_;
  return *this;
}

const Json& Config::document() const { return *document_; }

const Json& Config::Section(std::string_view name) const {
  static const Json* const kNull = new Json();
  auto it = document_->find(std::string(name));
  return it == document_->end() ? *kNull : *it;
}

Version Config::cluster_version() const {
  return Version::Parse(Section("cluster-version").get<std::string>()).value_or(Version{});
}

int64_t Config::max_reset_ts_gap_ms() const {
  const std::string gap = Section("pd-server").at("max-gap-reset-ts");
  return ParseDuration(gap).value_or(0) / 1'000'000;
}

bool Config::blocks_safe_point_v1() const {
  return Section("pd-server").at("block-safe-point-v1") == "true";
}

std::string Config::StoredKey(const std::string& key) {
  if (key == "schedule.schedulers") return "schedule.schedulers-v2";
  const config::KeyRule* rule = ConfigKeys().Find(key);
  const bool inverse = key.starts_with(kDisablePrefix) && rule != nullptr &&
                       rule->kind == config::KeyRule::Kind::kWorks;
  return inverse ? "schedule.enable-" + key.substr(kDisablePrefix.size()) : key;
}

void Config::Refresh() {
  Json schedule = document_->at("schedule");
  for (const Temporary& t : temporary_) {
    if (t.section == "schedule") schedule[t.item] = Json::parse(t.value, nullptr, false);
  }
  schedule_ = TypedSchedule(schedule);
  const Json& key_type = document_->at("pd-server").at("key-type");
  schedule_.cross_table_merge |= key_type == "raw" || key_type == "txn";
  for (const Temporary& t : temporary_) {
    const std::optional<uint64_t> store = StoreOfLimitKey(t.item);
    if (!store) continue;
    StoreLimit& limit =
        schedule_.store_limit.try_emplace(*store, schedule_.default_limit).first->second;
    (t.item.starts_with("add-") ? limit.add_peer : limit.remove_peer) =
        Json::parse(t.value).get<double>();
  }
  const Json& r = document_->at("replication");
  replication_.max_replicas = r.at("max-replicas").get<uint64_t>();
  replication_.location_labels =
      absl::StrSplit(r.at("location-labels").get<std::string>(), ',', absl::SkipEmpty());
  replication_.strictly_match_label = r.at("strictly-match-label") == "true";
  replication_.isolation_level = r.at("isolation-level").get<std::string>();
  replication_.placement_rules = r.at("enable-placement-rules") == "true";
  dr_ = DrConfig::Of(document_->at("replication-mode"));
  reject_leader_.clear();
  for (const Json& label : document_->at("label-property").value("reject-leader", Json::array())) {
    reject_leader_.emplace_back(label.at("key"), label.at("value"));
  }
}

absl::Status Config::Commit(Json next, Notes* notes) {
  RETURN_IF_ERROR(CheckRanges(next));
  Notes unread;
  RETURN_IF_ERROR(
      ReviewChanges(ConfigKeys(), "", *document_, next, notes != nullptr ? notes : &unread));
  if (notes != nullptr &&
      next.at("schedule").at("schedulers-v2") != Section("schedule").at("schedulers-v2")) {
    notes->push_back(
        "the list of schedulers has no effect until PD's leader changes: use "
        "/pd/api/v1/schedulers");
  }
  if (const DrConfig dr = DrConfig::Of(next.at("replication-mode"));
      notes != nullptr && dr.enabled && !dr.active() &&
      next.at("replication-mode") != Section("replication-mode")) {
    notes->push_back(DrConfig::kIncomplete);
  }
  *document_ = std::move(next);
  Refresh();
  return absl::OkStatus();
}

absl::Status Config::Update(const Json& items, Notes* notes) {
  if (!items.is_object()) return NotAnObject(items);
  Json next = *document_;
  Notes unread;
  for (const auto& [key, value] : items.items()) {
    RETURN_IF_ERROR(SetKey(&next, FullKey(key), value, notes != nullptr ? notes : &unread));
  }
  return Commit(std::move(next), notes);
}

absl::Status Config::UpdateSection(std::string_view section, const Json& items, Notes* notes) {
  if (!items.is_object()) return NotAnObject(items);
  Json next = *document_;
  Notes unread;
  for (const auto& [item, value] : items.items()) {
    RETURN_IF_ERROR(SetKey(&next, fmt::format("{}.{}", section, item), value,
                           notes != nullptr ? notes : &unread));
  }
  return Commit(std::move(next), notes);
}

absl::Status Config::SetTemporary(const Json& items, int64_t until_ms, Notes* notes) {
  if (!items.is_object()) return NotAnObject(items);
  std::vector<Temporary> fresh;
  Json checked = *document_;
  for (const auto& [key, value] : items.items()) {
    if (StoreOfLimitKey(key)) {
      constexpr size_t kMaxTemporary = 10'000;
      if (!value.is_number() || value.get<double>() < 0 || key.size() > 64) {
        return InvalidArgument("{}: expected a rate of at least 0", key.substr(0, 64));
      }
      if (until_ms > 0 && temporary_.size() + fresh.size() >= kMaxTemporary) {
        return InvalidArgument("more than {} temporary store limits", kMaxTemporary);
      }
      fresh.push_back({"store-limit", key, value.dump(), until_ms});
      continue;
    }
    const bool supported = std::any_of(std::begin(kTemporaryItems), std::end(kTemporaryItems),
                                       [&, key = key](const char* known) { return key == known; });
    if (!supported) return InvalidArgument("unsupported ttl config {}", key.substr(0, 128));
    const std::string item = key.substr(key.find('.') + 1);
    RETURN_IF_ERROR(SetItem(&checked, "schedule", item, value));
    fresh.push_back({"schedule", item, checked.at("schedule").at(item).dump(), until_ms});
  }
  if (notes != nullptr && until_ms > 0) {
    RETURN_IF_ERROR(ReviewChanges(ConfigKeys(), "", *document_, checked, notes));
  }
  for (Temporary& t : fresh) {
    std::erase_if(temporary_, [&](const Temporary& old) { return old.item == t.item; });
    if (until_ms > 0) temporary_.push_back(std::move(t));
  }
  Refresh();
  return absl::OkStatus();
}

void Config::ExpireTemporary(int64_t now_ms) {
  if (std::erase_if(temporary_, [&](const Temporary& t) { return t.until_ms <= now_ms; }) > 0) {
    Refresh();
  }
}

absl::Status Config::SetClusterVersion(std::string_view version) {
  ASSIGN_OR_RETURN(Version v, Version::Parse(version));
  (*document_)["cluster-version"] = v.Text();
  return absl::OkStatus();
}

absl::Status Config::SetLabelProperty(const std::string& type, const std::string& action,
                                      const std::string& key, const std::string& value,
                                      Notes* notes) {
  if (type.size() + key.size() + value.size() > 1024) {
    return FailedPrecondition("label property is too long");
  }
  Json next = *document_;
  Json& properties = next["label-property"];
  const Json label = {{"key", key}, {"value", value}};
  if (action == "set") {
    Json& list = properties[type];
    if (std::find(list.begin(), list.end(), label) == list.end()) list.push_back(label);
  } else if (action == "delete") {
    if (auto it = properties.find(type); it != properties.end()) {
      it->erase(std::remove(it->begin(), it->end(), label), it->end());
      if (it->empty()) properties.erase(type);
    }
  } else {
    return FailedPrecondition("unknown action {}", action.substr(0, 64));
  }
  return Commit(std::move(next), notes);
}

bool Config::RejectsLeader(const StoreInfo& store) const {
  return std::ranges::any_of(reject_leader_, [&](const auto& label) {
    return !label.second.empty() && store.Label(label.first) == label.second;
  });
}

void Config::SetStoreLimit(StoreId store, std::string_view kind, double rate) {
  Json& limit = (*document_)["schedule"]["store-limit"][std::to_string(store.value)];
  if (kind != "remove-peer") limit["add-peer"] = rate;
  if (kind != "add-peer") limit["remove-peer"] = rate;
  Refresh();
}

void Config::RemoveStoreLimit(StoreId store) {
  (*document_)["schedule"]["store-limit"].erase(std::to_string(store.value));
  Refresh();
}

std::string Config::Serialize() const {
  Json stored = *document_;
  stored[kByteLimitsMarker] = true;
  return stored.dump(-1, ' ', false, Json::error_handler_t::replace);
}

absl::Status Config::Load(std::string_view text) {
  const absl::StatusOr<Json> stored = ParseJson(text);
  if (!stored.ok() || !stored->is_object()) {
    return DataLoss("the stored configuration is not a JSON object");
  }
  Json next = *document_;
  for (const auto& [section, defaults] : Defaults().items()) {
    auto it = stored->find(section);
    if (it == stored->end()) continue;
    // What an older or newer release wrote in another shape is left out.
    if (section == "label-property" || section == "cluster-version") {
      const bool fits = section == "label-property" ? ValidLabelProperties(*it) : it->is_string();
      if (fits) next[section] = *it;
      continue;
    }
    if (!it->is_object()) continue;
    for (const auto& [item, value] : it->items()) {
      const bool old_default = item == "store-balance-rate" && value == kOldBalanceRate &&
                               !stored->contains(kByteLimitsMarker);
      if (!old_default) SetItem(&next, section, item, value).IgnoreError();
    }
  }
  // The file's lifetime may be below the stored minimum.
  if (!GcConfig::Of(next["gc"]).Check().ok()) next["gc"]["lifetime"] = "";
  RETURN_IF_ERROR(CheckRanges(next));
  *document_ = std::move(next);
  Refresh();
  return absl::OkStatus();
}

}  // namespace tikv::pd
