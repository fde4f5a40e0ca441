#include "pd/cluster/stored_state.h"

#include <absl/strings/str_split.h>

#include <algorithm>

#include "lib/base/bytes.h"
#include "lib/base/status.h"
#include "pd/core/config_file.h"
#include "pd/core/gc_config.h"
#include "pd/core/json.h"
#include "pd/schedule/scheduler_keys.h"

namespace tikv::pd {
namespace {

double Weight(std::string_view text) {
  const auto v = LeadingNumber<double>(text);
  return v > 0 ? v : 1;
}

// nullopt for what is no JSON object.
std::optional<ServiceSafePoint> ReadSafePoint(std::string_view text) {
  const auto json = ParseJson(text);
  if (!json.ok() || !json->is_object()) return std::nullopt;
  return ServiceSafePoint{JsonMember(*json, "safe_point", uint64_t{0}),
                          JsonMember(*json, "expired_at", int64_t{0})};
}

// `path` is KIND/KEYSPACE or KIND/KEYSPACE/BARRIER.  Other records of keyspaces are skipped.
void DecodeKeyspaceGc(const std::string& path, const std::string& value,
                      std::map<uint32_t, GcState>* scopes) {
  const std::vector<std::string> parts = absl::StrSplit(path, absl::MaxSplits('/', 2));
  if (parts.size() < 2) return;
  const auto scope = scopes->find(static_cast<uint32_t>(LeadingNumber(parts[1])));
  if (scope == scopes->end()) return;
  GcState& gc = scope->second;
  if (parts[0] == Keys::kGcSafePoint) {
    gc.Load(LeadingNumber(value), gc.txn_safe_point());
  } else if (parts[0] == Keys::kTxnSafePoint) {
    gc.Load(gc.gc_safe_point(), LeadingNumber(value));
  } else if (parts[0] == Keys::kLifetimeMs) {
    gc.set_lifetime_ms(static_cast<int64_t>(std::min<uint64_t>(LeadingNumber(value), INT64_MAX)));
  } else if (parts[0] == Keys::kBarriers && parts.size() == 3) {
    if (auto point = ReadSafePoint(value)) gc.LoadService(parts[2], *point);
  }
}

// Fills a StoredState, one subject at a time.
class RecordDecoder {
 public:
  RecordDecoder(const std::vector<meta::KeyValue>& records, const Keys& keys, StoredState* out)
      : records_(records), keys_(keys), out_(*out) {}

  // The records that may be damaged in a way that keeps the leader from serving.
  absl::Status DecodeRequired() {
    for (const meta::KeyValue& record : records_) {
      if (const absl::Status s = DecodeRequired(record); !s.ok()) {
        return DataLoss("cannot decode the record {} ({}): repair it with etcdctl", record.key,
                        Message(s));
      }
    }
    return absl::OkStatus();
  }

  void DecodeScalars() {
    out_.bootstrap_time_s = static_cast<int64_t>(NumberAt(keys_.BootstrapTime()));
    out_.external_ts = NumberAt(keys_.ExternalTimestamp());
    out_.keyspaces.Reserve(static_cast<uint32_t>(NumberAt(keys_.LastKeyspaceId())));
    for (const auto& [id, value] : Below(keys_.Regions())) out_.first_region = value;
    for (const auto& [slot, value] : Below(keys_.Merges())) out_.merges.Load(value);
    for (const auto& [name, value] : Below(keys_.Marker(""))) out_.markers.insert(name);
    for (const auto& [path, value] : Below(keys_.Weights())) {
      StoreInfo* store = out_.stores.FindMutable(StoreId(LeadingNumber(path)));
      if (store == nullptr) continue;
      const bool of_leaders = keys_.Weights() + path == keys_.LeaderWeight(store->meta.id());
      (of_leaders ? store->leader_weight : store->region_weight) = Weight(value);
    }
  }

  void DecodeTenants() {
    out_.access = GrantTable(std::move(access_));
    for (const auto& [name, bytes] : Below(keys_.OverQuota()))
      out_.over_quota[name] = LeadingNumber(bytes);
  }

  // A damaged record is skipped, which keeps the data.
  void DecodeKeyspaceDeletions() {
    for (const auto& [id, value] : Below(keys_.KeyspaceDeletions())) {
      if (value.empty()) continue;  // Cancelled by ForcedRecords.
      const size_t suffix = value.find(Keys::kPurging);
      if (const auto after_s = ParseDecimal<int64_t>(value.substr(0, suffix))) {
        out_.keyspaces.LoadDeletion(LeadingNumber<uint32_t>(id),
                                    {*after_s, suffix != std::string::npos});
      } else {
        out_.reports.emplace_back("ignoring an invalid deletion of a keyspace",
                                  keys_.KeyspaceDeletions() + id);
      }
    }
    for (const auto& [id, name] : Below(keys_.PurgedKeyspaces())) {
      out_.keyspaces.LoadPurged(LeadingNumber<uint32_t>(id), name);
    }
  }

  void DecodeGc() {
    GcState unified;
    unified.Load(NumberAt(keys_.GcSafePoint()), NumberAt(keys_.TxnSafePoint()));
    for (const auto& [id, value] : Below(keys_.ServiceSafePoints())) {
      if (auto point = ReadSafePoint(value)) unified.LoadService(id, *point);
    }
    for (const auto& [id, value] : Below(keys_.GlobalBarriers())) {
      if (auto point = ReadSafePoint(value)) unified.LoadGlobalBarrier(id, *point);
    }
    std::map<uint32_t, GcState> of_keyspaces;
    for (const Keyspace& keyspace : out_.keyspaces.From(0, 0)) {
      if (HasOwnSafePoints(keyspace)) of_keyspaces.try_emplace(keyspace.id());
    }
    for (const auto& [path, value] : Below(keys_.KeyspaceRecords())) {
      DecodeKeyspaceGc(path, value, &of_keyspaces);
    }
    out_.gc = GcScopes(keys_, std::move(unified), std::move(of_keyspaces),
                       NumberAt(keys_.HistoryStart()));
  }

  void DecodeSchedulers() {
    const std::map<std::string, std::string> configs = Below(keys_.Schedulers());
    std::map<std::string, Scheduler*> by_name;
    for (const auto& entry : out_.config.Section("schedule").at("schedulers-v2")) {
      std::unique_ptr<Scheduler> scheduler = SchedulerOfEntry(entry, &out_.warnings);
      if (scheduler == nullptr) continue;
      // A file has one entry for each store of evict-leader and grant-leader.
      if (const auto [it, first] = by_name.emplace(scheduler->name(), scheduler.get()); !first) {
        for (const StoreId store : scheduler->Stores()) it->second->AddStore(store);
        continue;
      }
      if (const auto config = configs.find(scheduler->name()); config != configs.end()) {
        scheduler->Load(ParseJson(config->second).value_or(Scheduler::Json()));
      }
      out_.schedulers.push_back({std::move(scheduler)});
    }
  }

  // A damaged rule is skipped: labels are not worth keeping the leader from serving.
  void DecodeLabelRules(int64_t now_ms) {
    std::vector<RegionLabelRule> rules;
    for (const auto& [id, value] : Below(keys_.LabelRules())) {
      auto rule = ParseLabelRule(ParseJson(value).value_or(nullptr), now_ms);
      if (rule.ok() && rule->id == id) {
        rules.push_back(*std::move(rule));
      } else {
        out_.reports.emplace_back("ignoring an invalid region label rule", keys_.LabelRules() + id);
      }
    }
    out_.labels.Load(std::move(rules));
  }

  // A damaged record is not skipped: without its rules, PD would remove replicas.
  absl::Status DecodePlacementRules() {
    auto rules = RuleTable::Load(out_.config.replication(), Below(keys_.RuleGroups()),
                                 Below(keys_.PlacementRules()));
    if (!rules.ok()) {
      return DataLoss("cannot decode a record below {} ({}): repair it with etcdctl",
                      keys_.PlacementRules(), Message(rules.status()));
    }
    out_.rules = *std::move(rules);
    if (const absl::Status& s = out_.rules.index().status(); !s.ok()) {
      out_.reports.emplace_back("max-replicas applies where the stored placement rules are invalid",
                                Message(s));
    }
    return absl::OkStatus();
  }

 private:
  absl::Status DecodeRequired(const meta::KeyValue& kv) {
    const auto bad = [] { return DataLoss("not a valid message of the expected type"); };
    if (kv.key == keys_.Cluster()) {
      if (!out_.cluster.emplace().ParseFromString(kv.value)) return bad();
    } else if (kv.key == keys_.Format()) {
      const uint64_t format = LeadingNumber(kv.value);
      if (format == 0 || format > kCurrentFormat)
        return DataLoss("it is not a known cluster format");
      out_.format = static_cast<int>(format);
    } else if (kv.key == keys_.AllocId()) {
      if (kv.value.size() != 8) return DataLoss("it is not 8 bytes long");
      out_.id_bound = GetBig64(kv.value);
    } else if (kv.key == keys_.Config()) {
      return out_.config.Load(kv.value);
    } else if (kv.key == keys_.DrState()) {
      return out_.dr.Load(kv.value);
    } else if (kv.key.starts_with(keys_.Stores())) {
      metapb::Store store;
      if (!store.ParseFromString(kv.value) || store.id() == 0) return bad();
      out_.stores.Load(std::move(store));
    } else if (kv.key.starts_with(keys_.Keyspaces())) {
      Keyspace keyspace;
      if (!keyspace.ParseFromString(kv.value) || keyspace.name().empty()) return bad();
      out_.keyspaces.Load(std::move(keyspace));
    } else if (kv.key == keys_.AccessHead()) {
      AccessTable head;
      if (!head.ParseFromString(kv.value) || head.version() == 0) return bad();
      access_.set_version(head.version());
      access_.set_mode(head.mode());
    } else if (kv.key.starts_with(keys_.Grants())) {
      Grant* grant = access_.add_grants();
      if (!grant->ParseFromString(kv.value) || kv.key != keys_.Grants() + grant->name())
        return bad();
    }
    return absl::OkStatus();
  }

  // 0 without such a record.
  uint64_t NumberAt(const std::string& key) const {
    const auto record = std::ranges::find(records_, key, &meta::KeyValue::key);
    return record == records_.end() ? 0 : LeadingNumber(record->value);
  }

  // The values, by the rest of their keys.
  std::map<std::string, std::string> Below(const std::string& prefix) const {
    std::map<std::string, std::string> values;
    for (const meta::KeyValue& record : records_) {
      if (record.key.starts_with(prefix)) values[record.key.substr(prefix.size())] = record.value;
    }
    return values;
  }

  const std::vector<meta::KeyValue>& records_;
  const Keys& keys_;
  StoredState& out_;
  AccessTable access_;
};

}  // namespace

absl::StatusOr<StoredState> StoredState::Decode(const std::vector<meta::KeyValue>& records,
                                                const Keys& keys, const std::string& config_text,
                                                int64_t now_ms) {
  // pd-server does not start with a file that this refuses.
  const FileConfig file = ReadFileConfig(config_text, "file").value_or(FileConfig());
  StoredState out;
  out.config = file.config;
  RecordDecoder decoder(records, keys, &out);
  RETURN_IF_ERROR(decoder.DecodeRequired());
  RETURN_IF_ERROR(decoder.DecodePlacementRules());
  decoder.DecodeScalars();
  out.keyspaces.SetBootstrapTime(out.bootstrap_time_s);
  decoder.DecodeTenants();
  decoder.DecodeKeyspaceDeletions();
  decoder.DecodeGc();
  decoder.DecodeSchedulers();
  decoder.DecodeLabelRules(now_ms);
  std::ranges::move(file.OverriddenBy(out.config), std::back_inserter(out.warnings));
  if (out.config.dr().enabled && !out.config.dr().active()) {
    out.warnings.emplace_back(DrConfig::kIncomplete);
  }
  return out;
}

}  // namespace tikv::pd
