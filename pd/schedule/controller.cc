#include "pd/schedule/controller.h"

#include <algorithm>

#include "lib/base/check.h"
#include "lib/base/status.h"

namespace tikv::pd {
namespace {

constexpr int64_t kRememberMs = 10 * 60'000;
constexpr size_t kMaxRecords = 10'000;

struct PeerMove {
  StoreId store;
  StoreWork work;

  int sign() const { return work == StoreWork::kAdd ? 1 : -1; }
};

std::string_view EventOf(OperatorStatus status) {
  switch (status) {
    case OperatorStatus::kSuccess:
      return "finish";
    case OperatorStatus::kReplaced:
      return "replace";
    case OperatorStatus::kTimeout:
      return "timeout";
    default:
      return "cancel";
  }
}

std::vector<PeerMove> Moves(const Operator& op) {
  std::vector<PeerMove> out;
  for (const Step& s : op.steps) {
    if (const auto* a = std::get_if<AddLearner>(&s)) out.push_back({a->at.store, StoreWork::kAdd});
    if (const auto* r = std::get_if<RemovePeer>(&s))
      out.push_back({r->at.store, StoreWork::kRemove});
  }
  return out;
}

// The moves, and a copy from the leader for each new replica.
std::vector<PeerMove> Work(const ClusterView& view, const Operator& op) {
  std::vector<PeerMove> out = Moves(op);
  const StoreId leader(view.regions.ById(op.region)->leader.store_id());
  out.insert(out.end(), std::ranges::count(out, StoreWork::kAdd, &PeerMove::work),
             {leader, StoreWork::kSend});
  return out;
}

// Giving up would waste a copy that may be under way.  Its sender watches its progress.
bool MayBeCopying(const ClusterView& view, const Step& step, const RegionInfo& region) {
  const auto* add = std::get_if<AddLearner>(&step);
  if (add == nullptr || region.PeerOn(add->at.store) == nullptr) return false;
  const StoreInfo* store = view.stores.Find(add->at.store);
  return store != nullptr && !store->disconnected(view.now_ms) &&
         store->stats.receiving_snap_count() > 0;
}

// As its leader tells, a majority of the region's voters follow, and after the step none would: it
// has to wait until more of them have caught up.
bool CostsQuorum(const Step& step, const RegionInfo& region) {
  std::vector<PeerAt> joins, leaves;
  if (const auto* promote = std::get_if<PromoteLearner>(&step)) joins = {promote->at};
  if (const auto* demote = std::get_if<DemoteVoter>(&step)) leaves = {demote->at};
  if (const auto* remove = std::get_if<RemovePeer>(&step)) leaves = {remove->at};
  if (const auto* enter = std::get_if<EnterJoint>(&step)) {
    joins = enter->promote;
    leaves = enter->demote;
  }
  const auto in = [](const std::vector<PeerAt>& list, const metapb::Peer& peer) {
    return std::any_of(list.begin(), list.end(),
                       [&](const PeerAt& at) { return at.peer.value == peer.id(); });
  };
  size_t now = 0, now_following = 0, then = 0, then_following = 0;
  for (const metapb::Peer& peer : region.meta.peers()) {
    const PeerId id(peer.id());
    const bool follows = !region.IsDown(id) && !region.IsPending(id);
    const bool votes = !IsLearner(peer);
    const bool will_vote = in(joins, peer) || (votes && !in(leaves, peer));
    now += votes;
    now_following += votes && follows;
    then += will_vote;
    then_following += will_vote && follows;
  }
  return now_following > now / 2 && then_following <= then / 2;
}

// Whoever waits for a replica on a store that is down waits for long, and meanwhile nobody else may
// mend the region.
std::optional<std::string> LostTarget(const ClusterView& view, const Step& step) {
  const auto* add = std::get_if<AddLearner>(&step);
  if (add == nullptr) return std::nullopt;
  const StoreInfo* store = view.stores.Find(add->at.store);
  const bool lost = store == nullptr || store->removed() ||
                    store->silent_ms(view.now_ms) > view.config.schedule().max_store_down_ms;
  if (!lost) return std::nullopt;
  return fmt::format("store {} is down", add->at.store.value);
}

// The grant may be newer than the operator.
bool MergesAcrossGrant(const ClusterView& view, const Operator& op) {
  const auto* merge = std::get_if<MergeRegion>(&op.steps.back());
  return merge != nullptr && view.granted != nullptr &&
         view.granted->Contains(std::max(merge->source->start(), merge->target->start()));
}

bool MayReplace(const Operator& op, const Operator& old, int64_t now_ms) {
  return op.priority > old.priority || (op.desc == kRepairBoundary && old.YieldsToRepair(now_ms));
}

Operator ReserveTarget(const Operator& merge) {
  CHECK(!merge.steps.empty() && std::holds_alternative<MergeRegion>(merge.steps.back()));
  const RegionInfo& target = *std::get<MergeRegion>(merge.steps.back()).target;
  CHECK_EQ(target.id(), merge.merge_partner);
  Operator op = merge;
  std::swap(op.region, op.merge_partner);
  op.epoch = target.meta.region_epoch();
  op.region_size_mib = target.approximate_size_mib;
  op.kind &= kOpAdmin | kOpMerge;
  op.steps = {merge.steps.back()};
  op.passive = true;
  return op;
}

}  // namespace

absl::Status OperatorController::CheckLimits(const ClusterView& view, const Operator& op) const {
  if (op.priority == OperatorPriority::kUrgent || (op.kind & kOpAdmin) != 0) {
    return absl::OkStatus();
  }
  for (const PeerMove& m : Work(view, op)) {
    if (!limits_.Allows(view, m.store, m.work, op.region_size_mib)) {
      return FailedPrecondition("the {} limit of store {} is exhausted",
                                m.work == StoreWork::kAdd ? "add-peer" : "remove-peer",
                                m.store.value);
    }
  }
  return absl::OkStatus();
}

void OperatorController::TakeTokens(const ClusterView& view, const Operator& op) {
  for (const PeerMove& m : Work(view, op)) limits_.Take(view, m.store, m.work, op.region_size_mib);
}

void OperatorController::NoteDone(const ClusterView& view, const Operator& op) {
  for (const PeerMove& m : Moves(op)) {
    if (op.desc == kBalanceRegion) balancing_[{m.store, m.work}].last_done_ms = view.now_ms;
    const StoreInfo* store = view.stores.Find(m.store);
    if (store == nullptr) continue;
    const int64_t mib = UnreportedMib(*store) + m.sign() * static_cast<int64_t>(op.region_size_mib);
    unreported_[m.store] = {store->heartbeat_ms(), mib};
  }
}

int64_t OperatorController::UnreportedMib(const StoreInfo& store) const {
  const auto it = unreported_.find(store.id());
  const bool current = it != unreported_.end() && it->second.heartbeat_ms == store.heartbeat_ms();
  return current ? it->second.mib : 0;
}

bool OperatorController::Balances(StoreId store, StoreWork work, int64_t since_ms) const {
  const auto it = balancing_.find({store, work});
  return it != balancing_.end() && (it->second.running > 0 || it->second.last_done_ms >= since_ms);
}

void OperatorController::Apply(const Operator& op, int sign) {
  kinds_[op.kind] += sign;
  const int64_t size = static_cast<int64_t>(op.region_size_mib);
  for (const Step& s : op.steps) {
    if (const auto* t = std::get_if<TransferLeader>(&s)) {
      influence_[t->from].leaders -= sign;
      influence_[t->to].leaders += sign;
    }
  }
  for (const PeerMove& m : Moves(op)) {
    Influence& i = influence_[m.store];
    i.regions += int64_t{m.sign()} * sign;
    i.region_size_mib += size * m.sign() * sign;
    if (op.desc == kBalanceRegion) balancing_[{m.store, m.work}].running += sign;
  }
}

absl::Status OperatorController::Add(const ClusterView& view, Operator op) {
  std::vector<Operator> ops;
  if (op.merge_partner) ops.push_back(ReserveTarget(op));
  ops.push_back(std::move(op));
  for (const Operator& each : ops) RETURN_IF_ERROR(Admit(view, each));
  for (const Operator& each : ops) {
    if (auto old = running_.find(each.region); old != running_.end()) {
      End(old, OperatorStatus::kReplaced, view.now_ms, "replaced by " + each.desc);
    }
  }
  for (Operator& each : ops) Start(view, std::move(each));
  return absl::OkStatus();
}

absl::Status OperatorController::Admit(const ClusterView& view, const Operator& op) const {
  RegionPtr region = view.regions.ById(op.region);
  if (region == nullptr) return NotFound("region {} not found", op.region.value);
  const auto& now = region->meta.region_epoch();
  if (now.version() != op.epoch.version() || now.conf_ver() != op.epoch.conf_ver()) {
    return FailedPrecondition("region {} has changed", op.region.value);
  }
  if (absl::Status s = CheckLimits(view, op); !s.ok()) {
    if (observer_ != nullptr) observer_->OnLimited(op);
    return s;
  }
  if (const Operator* old = Running(op.region);
      old != nullptr && !MayReplace(op, *old, view.now_ms)) {
    return FailedPrecondition("region {} has an operator already", op.region.value);
  }
  return absl::OkStatus();
}

void OperatorController::Start(const ClusterView& view, Operator op) {
  op.created_ms = op.step_started_ms = view.now_ms;
  TakeTokens(view, op);
  Apply(op, +1);
  if (observer_ != nullptr) observer_->OnEvent(op, "create");
  const RegionId id = op.region;
  const bool added = running_.emplace(id, std::move(op)).second;
  CHECK(added) << "region " << id << " has two operators";
}

void OperatorController::End(std::map<RegionId, Operator>::iterator it, OperatorStatus status,
                             int64_t now_ms, std::string why) {
  Operator op = std::move(it->second);
  running_.erase(it);
  Apply(op, -1);
  op.status = status;
  op.why = std::move(why);
  op.finished_ms = now_ms;
  if (observer_ != nullptr) {
    observer_->OnEvent(op, EventOf(status));
    if (status == OperatorStatus::kSuccess) {
      observer_->OnDone(op, static_cast<double>(now_ms - op.created_ms) / 1000);
    }
  }
  if (auto partner = running_.find(op.merge_partner); partner != running_.end()) {
    CHECK_EQ(partner->second.merge_partner, op.region);
    if (status == OperatorStatus::kSuccess) partner->second.current = partner->second.steps.size();
    End(partner, status, now_ms, op.why);
  }
  records_.push_back(std::move(op));
  while (!records_.empty() &&
         (records_.size() > kMaxRecords || records_.front().finished_ms < now_ms - kRememberMs)) {
    records_.pop_front();
  }
}

bool OperatorController::OnHeartbeat(const ClusterView& view, const RegionInfo& region,
                                     pdpb::RegionHeartbeatResponse* order) {
  auto it = running_.find(region.id());
  if (it == running_.end()) return false;
  Operator& op = it->second;
  while (!op.finished() && IsFinished(op.steps[op.current], region)) {
    if (observer_ != nullptr) {
      const auto took = static_cast<double>(view.now_ms - op.step_started_ms);
      observer_->OnStepDone(op, op.current, took / 1000);
    }
    ++op.current;
    op.step_started_ms = view.now_ms;
  }
  if (op.finished()) {
    NoteDone(view, op);
    End(it, OperatorStatus::kSuccess, view.now_ms, "");
    return false;
  }
  const Step& step = op.steps[op.current];
  if (!op.Explains(region.meta.region_epoch())) {
    End(it, OperatorStatus::kCanceled, view.now_ms, "the region has changed");
    return false;
  }
  auto why = Obstacle(step, region);
  if (!why) why = LostTarget(view, step);
  if (!why && MergesAcrossGrant(view, op)) why = "the boundary of a grant separates the regions";
  if (why) {
    End(it, OperatorStatus::kCanceled, view.now_ms, *why);
    return false;
  }
  if (op.passive) return false;
  if (view.now_ms - op.step_started_ms > TimeoutMs(step, op.region_size_mib) &&
      !MayBeCopying(view, step, region)) {
    End(it, OperatorStatus::kTimeout, view.now_ms, "timeout");
    return false;
  }
  // Without a heartbeat, its leader is a guess and the health of its peers unknown.
  if (!region.reported) return false;
  // Who was sound when the operator was made may lag by now.
  if (CostsQuorum(step, region)) return false;
  op.last_sent_ms = view.now_ms;
  if (observer_ != nullptr) observer_->OnEvent(op, "check");
  FillOrder(step, region, order);
  return true;
}

std::vector<pdpb::RegionHeartbeatResponse> OperatorController::Resend(const ClusterView& view,
                                                                      int64_t before_ms) {
  std::vector<RegionId> due;
  for (const auto& [id, op] : running_) {
    if (op.last_sent_ms < before_ms) due.push_back(id);
  }
  std::vector<pdpb::RegionHeartbeatResponse> orders;
  for (RegionId id : due) {
    RegionPtr region = view.regions.ById(id);
    if (region == nullptr) {
      OnRegionGone(view, id);
      continue;
    }
    pdpb::RegionHeartbeatResponse order;
    if (OnHeartbeat(view, *region, &order)) orders.push_back(std::move(order));
  }
  return orders;
}

void OperatorController::OnRegionGone(const ClusterView& view, RegionId region) {
  const auto it = running_.find(region);
  if (it == running_.end()) return;  // It has ended with its partner.
  Operator& op = it->second;
  const RegionPtr partner = view.regions.ById(op.merge_partner);
  if (partner == nullptr || !IsFinished(op.steps.back(), *partner)) {
    return End(it, OperatorStatus::kCanceled, view.now_ms, "the region is gone");
  }
  op.current = op.steps.size();
  End(it, OperatorStatus::kSuccess, view.now_ms, "");
}

absl::Status OperatorController::Cancel(RegionId region, int64_t now_ms, std::string why) {
  auto it = running_.find(region);
  if (it == running_.end()) {
    return FailedPrecondition("[PD:operator:ErrOperatorNotFound]operator not found");
  }
  End(it, OperatorStatus::kCanceled, now_ms, std::move(why));
  return absl::OkStatus();
}

void OperatorController::Clear() {
  running_.clear();
  records_.clear();
  kinds_.clear();
  influence_.clear();
  unreported_.clear();
  balancing_.clear();
  limits_ = StoreLimits();
}

const Operator* OperatorController::Running(RegionId region) const {
  auto it = running_.find(region);
  return it == running_.end() ? nullptr : &it->second;
}

const Operator* OperatorController::Latest(RegionId region) const {
  if (const Operator* op = Running(region)) return op;
  auto it = std::find_if(records_.rbegin(), records_.rend(),
                         [&](const Operator& op) { return op.region == region; });
  return it == records_.rend() ? nullptr : &*it;
}

size_t OperatorController::Count(uint32_t kind) const {
  size_t count = 0;
  for (const auto& [kinds, running] : kinds_) count += (kinds & kind) != 0 ? running : 0;
  return count;
}

const Influence& OperatorController::Of(StoreId store) const {
  static const Influence kNone;
  auto it = influence_.find(store);
  return it == influence_.end() ? kNone : it->second;
}

}  // namespace tikv::pd
