#include "operator/reconcile/testing/fake_pd.h"

#include <algorithm>

namespace tikv_operator::reconcile {
namespace {

constexpr int64_t kRegions = 12;  // All stores have all of them.
constexpr int64_t kMovedAtOnce = 2;

std::string Flag(const Process& process, const std::string& name) {
  for (const std::string& arg : process.args) {
    if (arg.starts_with(name + "=")) return arg.substr(name.size() + 1);
  }
  return "";
}

}  // namespace

bool FakePd::HasQuorum() const {
  const auto healthy = std::count_if(members_.begin(), members_.end(),
                                     [](const Member& m) { return m.seen.healthy; });
  return !members_.empty() && static_cast<size_t>(healthy) > members_.size() / 2;
}

bool FakePd::Needs(const std::string& disk) const {
  const bool member = std::any_of(members_.begin(), members_.end(),
                                  [&](const Member& m) { return m.disk == disk; });
  const bool store = std::any_of(stores_.begin(), stores_.end(), [&](const Store& s) {
    return s.disk == disk && s.seen.state != "Tombstone";
  });
  return member || store;
}

std::string FakePd::IdOn(const std::string& disk) const {
  if (used_disks_.contains(disk)) return std::to_string(used_disks_.at(disk));
  const auto store = std::ranges::find(stores_, disk, &Store::disk);
  return store == stores_.end() ? "" : std::to_string(store->seen.id);
}

// Some region has its replicas on the stores that are away, as far as there are any.
bool FakePd::RegionsHaveQuorum() const {
  return std::ssize(StoresAway()) <= (max_replicas_ - 1) / 2;
}

std::set<std::string> FakePd::StoresAway() const {
  std::set<std::string> out;
  for (const Store& store : stores_) {
    if (!store.running && store.seen.state != "Tombstone") out.insert(store.instance);
  }
  return out;
}

FakePd::Store* FakePd::Find(uint64_t id) {
  const auto it = std::find_if(stores_.begin(), stores_.end(),
                               [&](const Store& store) { return store.seen.id == id; });
  return it == stores_.end() ? nullptr : &*it;
}

void FakePd::Found(const Process& process, const std::string& founders) {
  if (!members_.empty()) {
    complaints.push_back(process.instance + " would found a second cluster");
    return;
  }
  for (size_t at = 0; at < founders.size();) {
    const size_t end = std::min(founders.find(',', at), founders.size());
    const std::string one = founders.substr(at, end - at);
    Member& member = members_.emplace_back();
    member.seen.name = one.substr(0, one.find('='));
    member.seen.id = ++last_id_;
    at = end + 1;
  }
}

void FakePd::RunMember(const Process& process) {
  const auto is_known = [&](const Member& m) { return m.seen.name == process.instance; };
  auto it = std::find_if(members_.begin(), members_.end(), is_known);
  if (it == members_.end()) {
    if (used_disks_.contains(process.disk)) return;
    if (const std::string founders = Flag(process, "--initial-cluster"); !founders.empty()) {
      Found(process, founders);
    } else if (HasQuorum()) {
      members_.emplace_back().seen = {.name = process.instance, .id = ++last_id_};
    }
    it = std::find_if(members_.begin(), members_.end(), is_known);
    if (it == members_.end()) return;  // It tries again.
  }
  if (it->disk.empty()) it->disk = process.disk;
  used_disks_.emplace(process.disk, it->seen.id);
  // An empty disk under a known name: PD refuses to start.
  it->seen.healthy = it->disk == process.disk;
  if (!it->seen.healthy || std::ranges::count(process.args, "--force-new-cluster") == 0) return;
  const bool joined =
      std::ranges::any_of(members_, [&](const Member& m) { return m.seen.id > forced_at_; });
  if (forced_at_ != 0 && joined) complaints.push_back(process.instance + " split the cluster");
  forced_at_ = last_id_;
  members_ = {*it};
}

void FakePd::RunStore(const Process& process, absl::Time now) {
  auto it = std::find_if(stores_.begin(), stores_.end(),
                         [&](const Store& store) { return store.disk == process.disk; });
  if (it == stores_.end()) {
    if (!HasQuorum()) return;  // It tries again.
    Store store{.instance = process.instance, .disk = process.disk};
    store.seen.id = ++last_id_;
    store.seen.address = Flag(process, "--advertise-addr");
    store.seen.state = "Up";
    store.seen.regions = kRegions;
    store.seen.capacity_bytes = store.seen.available_bytes = int64_t{100} << 30;
    store.seen.used_bytes = int64_t{1} << 30;
    it = stores_.insert(stores_.end(), store);
  }
  if (it->seen.state == "Tombstone") return;
  it->running = true;
  it->seen.address = Flag(process, "--advertise-addr");
  if (!HasQuorum()) return;
  it->seen.last_heartbeat_s = absl::ToUnixSeconds(now);
  if (it->seen.state != "Offline") it->seen.state = "Up";
}

void FakePd::MoveRegions() {
  const auto up = std::count_if(stores_.begin(), stores_.end(),
                                [](const Store& store) { return store.seen.state == "Up"; });
  for (Store& store : stores_) {
    if (store.seen.state != "Offline" || up < max_replicas_ || !RegionsHaveQuorum()) continue;
    store.seen.regions = std::max<int64_t>(store.seen.regions - kMovedAtOnce, 0);
    if (store.seen.regions == 0) store.seen.state = "Tombstone";
  }
}

void FakePd::MoveLeaders() {
  std::vector<Store*> able;
  for (Store& store : stores_) {
    // Those that are to lose their leaders do so within two steps.
    store.seen.leaders =
        store.running && evicting_.contains(store.seen.id) && store.seen.leaders > 1 ? 1 : 0;
    const bool leads =
        store.running && store.seen.state == "Up" && !evicting_.contains(store.seen.id);
    if (leads) able.push_back(&store);
  }
  for (int64_t i = 0; !able.empty() && i < kRegions; ++i) ++able[i % able.size()]->seen.leaders;
}

void FakePd::Run(const std::vector<Process>& members, const std::vector<Process>& stores,
                 absl::Time now) {
  for (Member& member : members_) member.seen.healthy = false;
  for (const Process& process : members) RunMember(process);
  if (HasQuorum()) {
    const auto leads = [](const Member& m) { return m.seen.healthy && m.seen.leader; };
    if (std::none_of(members_.begin(), members_.end(), leads)) {
      for (Member& member : members_) member.seen.leader = false;
      std::find_if(members_.begin(), members_.end(), [](const Member& m) {
        return m.seen.healthy;
      })->seen.leader = true;
    }
  }
  for (Store& store : stores_) store.running = false;
  for (const Process& process : stores) RunStore(process, now);
  if (!HasQuorum()) return;
  for (Store& store : stores_) {
    if (store.running || store.seen.state == "Offline" || store.seen.state == "Tombstone") continue;
    const absl::Duration away = now - absl::FromUnixSeconds(store.seen.last_heartbeat_s);
    store.seen.state = away >= absl::Minutes(30) ? "Down" : "Disconnected";
  }
  MoveRegions();
  MoveLeaders();
}

bool FakePd::Do(const pdapi::Call& call) {
  if (!HasQuorum()) return false;
  if (const auto* c = std::get_if<pdapi::EvictLeaders>(&call)) evicting_.insert(c->store);
  if (const auto* c = std::get_if<pdapi::StopEvicting>(&call)) evicting_.erase(c->store);
  if (const auto* c = std::get_if<pdapi::RemoveStore>(&call)) {
    if (Find(c->store)->seen.state != "Tombstone") Find(c->store)->seen.state = "Offline";
  }
  if (const auto* c = std::get_if<pdapi::KeepStore>(&call)) {
    if (Find(c->store)->seen.state != "Offline") return false;
    Find(c->store)->seen.state = "Up";
    Find(c->store)->seen.regions = kRegions;
  }
  if (const auto* c = std::get_if<pdapi::DeleteLabel>(&call))
    Find(c->store)->seen.labels.erase(c->name);
  if (const auto* c = std::get_if<pdapi::SetLabels>(&call)) {
    for (const auto& [name, value] : c->labels) Find(c->store)->seen.labels[name] = value;
  }
  if (const auto* c = std::get_if<pdapi::RemoveMember>(&call)) {
    std::erase_if(members_, [&](const Member& m) { return m.seen.id == c->id; });
  }
  if (const auto* c = std::get_if<pdapi::TransferLeader>(&call)) {
    for (Member& member : members_) member.seen.leader = member.seen.name == c->to;
  }
  if (const auto* c = std::get_if<pdapi::BeginMaintenance>(&call)) {
    if (maintenance_) return false;
    maintenance_ = c->task;
  }
  if (std::holds_alternative<pdapi::EndMaintenance>(call)) maintenance_.reset();
  if (const auto* c = std::get_if<pdapi::SetReplication>(&call)) {
    max_replicas_ = c->max_replicas;
    labels_ = c->location_labels;
  }
  if (const auto* c = std::get_if<pdapi::SetGcLifetime>(&call)) gc_lifetime_ = c->lifetime;
  if (const auto* c = std::get_if<pdapi::SetRules>(&call)) rules[c->bundle.group] = c->bundle;
  if (const auto* c = std::get_if<pdapi::DeleteRules>(&call)) rules.erase(c->group);
  return ChangeAccess(call);
}

bool FakePd::ChangeAccess(const pdapi::Call& call) {
  if (const auto* c = std::get_if<pdapi::SetAccessMode>(&call)) access.mode = c->mode;
  if (const auto* c = std::get_if<pdapi::SetGrant>(&call)) {
    if (refuses_grants) return false;
    access.grants[c->name].grant = c->grant;
  }
  if (const auto* c = std::get_if<pdapi::RevokeGrant>(&call)) access.grants.erase(c->name);
  if (const auto* c = std::get_if<pdapi::CreateKeyspace>(&call))
    return keyspaces.emplace(c->name, pdapi::Keyspace{static_cast<int64_t>(++last_id_)}).second;
  if (const auto* c = std::get_if<pdapi::DeleteKeyspace>(&call)) {
    keyspaces.at(c->name).enabled = false;
    keyspaces.at(c->name).deleted = true;
  }
  return true;
}

std::optional<pdapi::Picture> FakePd::Look(absl::Time now, bool with_rules) const {
  if (!HasQuorum()) return std::nullopt;
  pdapi::Picture out;
  out.taken = now;
  out.cluster_id = 7;
  for (const Member& member : members_) out.members.push_back(member.seen);
  for (const Store& store : stores_) {
    out.stores.push_back(store.seen);
    if (disks.contains(store.instance)) out.stores.back().disks = disks.at(store.instance);
  }
  out.evicting = evicting_;
  out.health = pdapi::RegionHealth{kRegions, RegionsHaveQuorum() ? 0 : 1};
  out.maintenance = maintenance_;
  out.max_replicas = max_replicas_;
  out.location_labels = labels_;
  out.cluster_format = cluster_format;
  out.stop_obstacles = stop_obstacles;
  out.format_about_to_rise = format_about_to_rise;
  out.gc_lifetime = gc_lifetime_;
  out.placement = placement;
  out.access = access;
  for (auto& [name, grant] : out.access->grants) grant.ready = !access.stores_behind;
  out.keyspaces = keyspaces;
  if (with_rules && placement) {
    out.rules.emplace();
    for (const auto& [group, bundle] : rules) out.rules->push_back(bundle);
  }
  return out;
}

}  // namespace tikv_operator::reconcile
