#include "e2e/sim/pd/pd_audit.h"

#include <set>

#include "e2e/sim/pd/pd_node.h"
#include "lib/base/bytes.h"
#include "lib/base/status.h"
#include "pd/cluster/cluster.h"
#include "pd/meta/store/replicated_store.h"
#include "pd/tso/timestamp.h"

namespace tikv::sim {
namespace {

constexpr std::string_view kTso = "/pdpb.PD/Tso";
constexpr std::string_view kAllocId = "/pdpb.PD/AllocID";
constexpr std::string_view kAskBatchSplit = "/pdpb.PD/AskBatchSplit";
constexpr std::string_view kRegionHeartbeat = "/pdpb.PD/RegionHeartbeat";

constexpr int64_t kNanosPerMilli = 1'000'000;

template <class Message>
Message Parse(std::string_view bytes) {
  Message message;
  message.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()));
  return message;
}

// Voters that are known to answer, of all.
struct Voters {
  std::set<uint64_t> all;
  std::set<uint64_t> ailing;  // Down or behind.

  bool HaveQuorum() const {
    size_t healthy = 0;
    for (uint64_t peer : all) healthy += ailing.contains(peer) ? 0 : 1;
    return healthy > all.size() / 2;
  }
};

Voters VotersOf(const pdpb::RegionHeartbeatRequest& heartbeat) {
  Voters voters;
  for (const metapb::Peer& peer : heartbeat.region().peers()) {
    if (peer.role() != metapb::Learner) voters.all.insert(peer.id());
  }
  for (const pdpb::PeerStats& down : heartbeat.down_peers()) voters.ailing.insert(down.peer().id());
  for (const metapb::Peer& pending : heartbeat.pending_peers()) voters.ailing.insert(pending.id());
  return voters;
}

// From a leader of before: PD takes no notice of it.
bool IsStale(const pdpb::RegionHeartbeatRequest& heartbeat,
             const pdpb::RegionHeartbeatRequest& known) {
  const metapb::RegionEpoch& now = heartbeat.region().region_epoch();
  const metapb::RegionEpoch& then = known.region().region_epoch();
  if (now.version() < then.version() || now.conf_ver() < then.conf_ver()) return true;
  const bool same = now.version() == then.version() && now.conf_ver() == then.conf_ver();
  return same && heartbeat.term() < known.term();
}

void Apply(const pdpb::ChangePeer& change, Voters* voters) {
  if (change.change_type() == eraftpb::AddNode) {
    voters->all.insert(change.peer().id());
  } else {
    voters->all.erase(change.peer().id());  // Removed, or a learner from now on.
  }
}

}  // namespace

PdAudit::Witness::Witness(PdAudit* audit, PdNode* node) : audit_(audit), node_(node) {
  audit_->witnesses_.push_back(this);
}

PdAudit::Witness::~Witness() { std::erase(audit_->witnesses_, this); }

std::unique_ptr<pd::meta::WatchHandle> PdAudit::Witness::Begin(pd::Member* member) {
  member_ = member;
  member->store().AddLeaderListener(this);
  return Watch(audit_->seen_[node_->name()] + 1);
}

std::unique_ptr<pd::meta::WatchHandle> PdAudit::Witness::Watch(int64_t from) {
  pd::meta::WatchOptions options;
  options.range = {std::string(1, '\0'), std::string(1, '\0')};  // Everything.
  options.start_revision = from;
  return member_->store().Watch(options, [this](const pd::meta::WatchBatch& batch) {
    if (batch.compact_revision != 0) {
      return audit_->Violated("watch", node_->name() + " lost its history to compaction");
    }
    audit_->OnEvents(node_->name(), batch.events);
  });
}

void PdAudit::Witness::OnBecomeLeader(uint64_t term) {
  LOG_INFO(node_->logger(), "leads", {"term", term});
  heartbeats_.clear();
  const auto [leader, first] = audit_->leaders_.emplace(term, node_->name());
  if (first) {
    ++audit_->counts_.leaders;
  } else if (leader->second != node_->name()) {
    audit_->Violated(
        "I1", fmt::format("{} and {} both lead in term {}", leader->second, node_->name(), term));
  }
}

void PdAudit::Witness::OnLoseLeadership(uint64_t term) {
  LOG_INFO(node_->logger(), "leads no more", {"term", term});
}

void PdAudit::Witness::OnRequest(std::string_view path, std::string_view message) {
  if (path != kRegionHeartbeat || !member_->cluster().loaded()) return;
  auto heartbeat = Parse<pdpb::RegionHeartbeatRequest>(message);
  pdpb::RegionHeartbeatRequest& known = heartbeats_[heartbeat.region().id()];
  if (!IsStale(heartbeat, known)) known = std::move(heartbeat);
}

void PdAudit::Witness::OnReply(std::string_view path, std::string_view message) {
  if (path == kTso) {
    audit_->OnTimestamps(this, Parse<pdpb::TsoResponse>(message));
  } else if (path == kAllocId) {
    const auto response = Parse<pdpb::AllocIDResponse>(message);
    if (response.header().error().type() != pdpb::OK) return;
    const uint64_t count = std::max(response.count(), 1u);
    audit_->OnIds(this, response.id() - count + 1, response.id());
  } else if (path == kAskBatchSplit) {
    const auto response = Parse<pdpb::AskBatchSplitResponse>(message);
    for (const pdpb::SplitID& split : response.ids()) {
      audit_->OnIds(this, split.new_region_id(), split.new_region_id());
      for (uint64_t peer : split.new_peer_ids()) audit_->OnIds(this, peer, peer);
    }
  } else if (path == kRegionHeartbeat) {
    audit_->OnOrder(*this, Parse<pdpb::RegionHeartbeatResponse>(message));
  }
}

// What the store holds under this name; 0: nothing.
uint64_t PdAudit::Witness::ReadNumber(std::string_view name) const {
  pd::meta::ReplicatedStore& store = member_->store();
  const std::string key = pd::meta::KeyRoot(store.cluster_id()) + std::string(name);
  const auto found = store.RangeLocal(pd::meta::KeySelector::Single(key), {});
  return found.ok() && !found->kvs.empty() ? GetBig64(found->kvs[0].value) : 0;
}

// They leave within the event that made them, so that they rise from answer to answer, whoever
// gives it.
void PdAudit::OnTimestamps(Witness* witness, const pdpb::TsoResponse& response) {
  const std::string& who = witness->node_->name();
  const pd::tso::Timestamp last{response.timestamp().physical(), response.timestamp().logical()};
  const uint64_t first = last.Compose() - response.count() + 1;
  counts_.timestamps += response.count();
  if (last.logical >= pd::tso::kMaxLogical || last.logical + 1 < response.count()) {
    Violated("I38", fmt::format("{}: logical part {} of {} timestamps", who, last.logical,
                                response.count()));
  }
  if (first <= last_timestamp_) {
    Violated("I36", fmt::format("{}: timestamp {} after {}", who, first, last_timestamp_));
  }
  last_timestamp_ = std::max(last_timestamp_, last.Compose());

  if (last.physical >= witness->bound_ms_) {
    witness->bound_ms_ = static_cast<int64_t>(witness->ReadNumber("timestamp")) / kNanosPerMilli;
  }
  if (last.physical >= witness->bound_ms_) {
    Violated("I37", fmt::format("{}: timestamp of {} ms, but the bound kept is {} ms", who,
                                last.physical, witness->bound_ms_));
  }
  for (Witness* other : witnesses_) {
    if (other->member_ == nullptr || !other->node_->running()) continue;
    if (other->member_->store().IsLeader() == (other == witness)) continue;
    Violated("I37", other == witness ? fmt::format("{} gives timestamps without a lease", who)
                                     : fmt::format("{} gives timestamps while {} holds a lease",
                                                   who, other->node_->name()));
  }
}

void PdAudit::OnIds(Witness* witness, uint64_t first, uint64_t last) {
  const std::string& who = witness->node_->name();
  counts_.ids += last - first + 1;
  auto next = ids_.upper_bound(last);
  if (next != ids_.begin() && std::prev(next)->second >= first) {
    Violated("I39", fmt::format("{}: ids {} to {} were given out before", who, first, last));
  }
  ids_[first] = last;
  if (last > witness->id_bound_) witness->id_bound_ = witness->ReadNumber("alloc_id");
  if (last > witness->id_bound_) {
    Violated("I39",
             fmt::format("{}: id {}, but the bound kept is {}", who, last, witness->id_bound_));
  }
}

void PdAudit::OnOrder(const Witness& witness, const pdpb::RegionHeartbeatResponse& order) {
  if (!order.has_change_peer() && !order.has_change_peer_v2()) return;
  ++counts_.orders;
  const auto heartbeat = witness.heartbeats_.find(order.region_id());
  if (heartbeat == witness.heartbeats_.end()) {
    return Violated(
        "I41", fmt::format("{}: region {} has not reported in this term, but gets {}",
                           witness.node_->name(), order.region_id(), order.ShortDebugString()));
  }
  const Voters before = VotersOf(heartbeat->second);
  Voters after = before;
  if (order.has_change_peer()) Apply(order.change_peer(), &after);
  for (const pdpb::ChangePeer& change : order.change_peer_v2().changes()) Apply(change, &after);
  if (before.HaveQuorum() && !after.HaveQuorum()) {
    Violated("I41", fmt::format("{}: region {} would lose its quorum by {}", witness.node_->name(),
                                order.region_id(), order.ShortDebugString()));
  }
}

}  // namespace tikv::sim
