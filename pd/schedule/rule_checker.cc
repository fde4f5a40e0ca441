#include "pd/schedule/rule_checker.h"

#include <algorithm>
#include <tuple>

#include "lib/base/check.h"
#include "pd/schedule/builder.h"
#include "pd/schedule/filter.h"

namespace tikv::pd {
namespace {

std::optional<Operator> AsRepair(absl::StatusOr<Operator> op) {
  if (!op.ok()) return std::nullopt;
  op->kind |= kOpReplica;
  op->priority = OperatorPriority::kHigh;
  return *std::move(op);
}

// Whether the leader can be sent an order, and a majority of voters can carry it out.
bool CanChange(const ClusterView& view, const RegionInfo& region) {
  const auto connected = [&](const metapb::Peer& peer) {
    const StoreInfo* store = view.stores.Find(StoreId(peer.store_id()));
    return store != nullptr && !store->disconnected(view.now_ms);
  };
  int margin = 0;
  for (const metapb::Peer& peer : region.meta.peers()) {
    if (IsVoter(peer)) margin += connected(peer) ? 1 : -1;
  }
  return connected(region.leader) && margin > 0;
}

// Whether the store is below half of its reserve, and would be above all of it if its regions took
// as little space as those of `other`.
bool IsFullOfDeletedData(const ClusterView& view, const StoreInfo& store, const StoreInfo& other) {
  const uint64_t reserve = store.AnnouncedSetting("disk/data/reserve_bytes", 0);
  const uint64_t available = store.AnnouncedSetting("disk/data/available_bytes", UINT64_MAX);
  if (reserve == 0 || available > reserve / 2) return false;
  const auto size_of = [&view](const StoreInfo& s) {
    return static_cast<double>(view.regions.OfStore(s.id()).region_size_mib + 1);
  };
  const double needed =
      static_cast<double>(other.stats.used_size()) * size_of(store) / size_of(other);
  return static_cast<double>(store.stats.used_size()) - needed >
         static_cast<double>(reserve - available);
}

}  // namespace

RuleChecker::RuleChecker(const ClusterView& view, const OperatorController& running,
                         const RegionPtr& region, uint64_t* stores_searched)
    : view_(view),
      running_(running),
      region_(region),
      fit_(view, *region),
      stores_searched_(stores_searched) {
  CHECK(region->leader.id() != 0 && !region->InJointState());
}

bool RuleChecker::Ideal() const {
  return region_->down_peers.empty() && !fit_.Violation() &&
         std::ranges::all_of(fit_.range().rules,
                             [&](const RulePtr& rule) { return LeastIsolated(*rule) == nullptr; });
}

RuleChecker::Result RuleChecker::ReplaceDamaged() const {
  const auto replicas = fit_.replicas();
  const auto damaged = std::ranges::find_if(replicas, [&](const Replica& r) {
    return r.failed && r.store != nullptr && ReportsDamage(*r.store, *region_);
  });
  if (damaged == replicas.end()) return std::nullopt;
  // A replacement keeps the old replica until the new one has read a whole copy.
  if (Result op = Replace(*damaged, "damaged")) return op;
  if (HasSpareStore(*damaged)) return std::nullopt;  // It waits until that is ready.
  // Nothing has verified the other copies, and most of this one can still be read.
  if (damaged->votes && std::ranges::count_if(replicas, &Replica::votes) < 3) return std::nullopt;
  // An orphan would not come back.
  if (damaged->rule == nullptr) return std::nullopt;
  // The builder refuses this unless most of the other voters are sound.
  return Remove(*damaged, "remove-damaged-replica");
}

RuleChecker::Result RuleChecker::RemoveFromFullStore() const {
  constexpr uint64_t kMostMissing = 16;
  if (region_->pending_peers.size() != 1) return std::nullopt;
  const auto replicas = fit_.replicas();
  const auto voters = static_cast<uint64_t>(std::ranges::count_if(replicas, &Replica::votes));
  const auto stale = std::ranges::find(replicas, false, &Replica::sound);
  if (voters < 3 || std::ranges::count(replicas, false, &Replica::sound) != 1 ||
      stale->rule == nullptr || stale->store == nullptr || stale->store->disconnected(view_.now_ms))
    return std::nullopt;
  const bool helps = std::ranges::any_of(replicas, [&](const Replica& other) {
    return other.sound && IsFullOfDeletedData(view_, *stale->store, *other.store);
  });
  if (!helps || running_.Of(stale->store_id).regions < 0 ||
      view_.regions.counts().voters.Equal(voters - 1) >= kMostMissing)
    return std::nullopt;
  return HasSpareStore(*stale) ? Replace(*stale, "full") : Remove(*stale, "remove-full-replica");
}

RuleChecker::Result RuleChecker::FixLearners() const {
  for (const Replica& r : fit_.replicas()) {
    if (r.votes) continue;
    if (r.rule != nullptr && r.rule->votes()) {
      OperatorBuilder builder(view_, region_, "promote-learner");
      return AsRepair(builder.Promote(r.store_id)
                          .Build(0, fmt::format("promote peer: store [{}]", r.store_id.value)));
    }
    if (r.rule != nullptr || fit_.crosses_boundary()) continue;
    // One that is catching up may yet be needed, and one that works serves reads until the rules
    // have their learners.
    if (r.failed || (r.sound && fit_.Filled(false))) return Remove(r, "remove-extra-learner");
  }
  return std::nullopt;
}

RuleChecker::Result RuleChecker::ReplaceFailed() const {
  const ScheduleConfig& config = view_.config.schedule();
  for (const Replica& r : fit_.replicas()) {
    if (!config.remove_down || !IsDownForLong(r)) continue;
    if (Result op = Replace(r, "down")) return op;
  }
  for (const Replica& r : fit_.replicas()) {
    if (!config.replace_offline || r.store == nullptr || r.store->up()) continue;
    if (Result op = Replace(r, "offline")) return op;
  }
  return std::nullopt;
}

RuleChecker::Result RuleChecker::AddMissing() const {
  if (!view_.config.schedule().make_up) return std::nullopt;
  for (const bool voters : {true, false}) {
    for (const RulePtr& rule : fit_.range().rules) {
      if (rule->votes() != voters || fit_.Assigned(rule.get()) == rule->count) continue;
      const StoreInfo* to = FindTarget(*rule, StoreId());
      if (Result op = to != nullptr ? Add(*rule, *to) : AddSubstitute(*rule, StoreId())) return op;
    }
  }
  return std::nullopt;
}

RuleChecker::Result RuleChecker::FixLeader() const {
  if (fit_.leader_rank() == LeaderRank::kPreferred) return std::nullopt;
  const metapb::Peer* best = BestLeader(view_, *region_, nullptr);
  if (best == nullptr || !CanChange(view_, *region_)) return std::nullopt;
  const StoreId to(best->store_id());
  if (fit_.LedBy(to).leader_rank() <= fit_.leader_rank()) return std::nullopt;
  return AsRepair(MoveLeader(view_, region_, to, "fix-leader-role", 0));
}

RuleChecker::Result RuleChecker::ShedVoter() const {
  if (!fit_.Filled(true)) return std::nullopt;
  const bool rules_are_sound = std::ranges::all_of(fit_.replicas(), [](const Replica& r) {
    return r.rule == nullptr || !r.rule->votes() || r.sound;
  });
  // One that does not work goes first: without a sound one the others may lose the majority.
  for (const bool sound : {false, true}) {
    for (const Replica& r : fit_.replicas()) {
      if (!r.votes || r.sound != sound || (sound && !rules_are_sound)) continue;
      if (r.rule == nullptr && view_.config.schedule().remove_extra) {
        if (!sound && IsWorthAwaiting(r)) continue;
        if (Result op = Remove(r, "remove-extra-replica")) return op;
      } else if (r.rule != nullptr && !r.rule->votes()) {
        OperatorBuilder builder(view_, region_, "fix-demote-voter");
        return AsRepair(builder.Demote(r.store_id)
                            .Build(0, fmt::format("demote peer: store [{}]", r.store_id.value)));
      }
    }
  }
  return std::nullopt;
}

RuleChecker::Result RuleChecker::ImproveIsolation() const {
  if (!view_.config.schedule().location_replacement || !region_->Healthy()) return std::nullopt;
  for (const RulePtr& rule : fit_.range().rules) {
    const Replica* worst = LeastIsolated(*rule);
    if (worst == nullptr) continue;
    const StoreId from = worst->store_id;
    const Isolation now = fit_.IsolationAt(*rule, *worst->store, from);
    const StoreInfo* to = FindTarget(
        *rule, from, [&](const StoreInfo& s) { return fit_.IsolationAt(*rule, s, from) > now; });
    // The next fit may assign the replicas differently. Unless it agrees, moves could go in
    // circles.
    if (to == nullptr || fit_.Moved(from, *to).TotalIsolation() <= fit_.TotalIsolation()) continue;
    if (Result op = Move(from, *to, "move-to-better-location")) return op;
  }
  return std::nullopt;
}

const StoreInfo* RuleChecker::FindTarget(const PlacementRule& rule, StoreId leaving,
                                         const StoreFilter& allowed) const {
  *stores_searched_ += view_.stores.all().size();
  const Isolation ideal = fit_.IdealIsolation(rule, leaving);
  const StoreInfo* best = nullptr;
  std::tuple<Isolation, bool, double> best_rank;
  for (const auto& [id, s] : view_.stores.all()) {
    if (region_->PeerOn(s.id()) != nullptr || LastingTargetObstacle(view_, s) != nullptr) continue;
    if (!RuleAccepts(view_, rule, s)) continue;
    const double room =
        -RegionScore(view_, s, static_cast<double>(running_.Of(s.id()).region_size_mib),
                     running_.UnreportedMib(s));
    if (best != nullptr && best_rank >= std::tuple(ideal, true, room)) continue;
    if (ReportsDamage(s, *region_) || (allowed && !allowed(s))) continue;
    const Isolation isolation = fit_.IsolationAt(rule, s, leaving);
    if (isolation.level < 0) continue;
    const std::tuple rank(isolation, IsReady(s), room);
    if (best == nullptr || rank > best_rank) {
      best = &s;
      best_rank = rank;
    }
  }
  return best;
}

bool RuleChecker::IsReady(const StoreInfo& target) const {
  return RegionTargetObstacle(view_, target) == nullptr &&
         running_.HasLimit(view_, target.id(), StoreWork::kAdd, *region_);
}

bool RuleChecker::HasSpareStore(const Replica& replica) const {
  return replica.rule != nullptr && FindTarget(*replica.rule, replica.store_id) != nullptr;
}

// A breadth-first search over the rules, since the freed replica may in turn have to free another.
RuleChecker::Result RuleChecker::AddSubstitute(const PlacementRule& rule, StoreId leaving) const {
  using Vacancy = std::pair<const PlacementRule*, StoreId>;
  std::vector<Vacancy> vacancies = {{&rule, leaving}};
  for (size_t i = 0; i < vacancies.size(); ++i) {
    const Vacancy vacancy = vacancies[i];
    for (const Replica& r : fit_.replicas()) {
      if (r.rule == nullptr || r.rule == &rule || r.rule == vacancy.first || r.failed ||
          std::ranges::count(vacancies, r.store_id, &Vacancy::second) > 0 ||
          !fit_.CanFill(r, *vacancy.first) ||
          fit_.IsolationAt(*vacancy.first, *r.store, vacancy.second).level < 0) {
        continue;
      }
      if (const StoreInfo* to = FindTarget(*r.rule, r.store_id)) return Add(*r.rule, *to);
      vacancies.emplace_back(r.rule, r.store_id);
    }
  }
  return std::nullopt;
}

RuleChecker::Result RuleChecker::Add(const PlacementRule& rule, const StoreInfo& store) const {
  if (!IsReady(store) || !running_.CanSend(view_, *region_)) return std::nullopt;
  OperatorBuilder builder(view_, region_, "make-up-replica");
  rule.votes() ? builder.AddPeer(store.id()) : builder.AddLearnerPeer(store.id());
  return AsRepair(builder.Build(kOpRegion, fmt::format("add peer: store [{}]", store.meta.id())));
}

RuleChecker::Result RuleChecker::Move(StoreId from, const StoreInfo& to, std::string desc) const {
  if (!IsReady(to) || !running_.CanSend(view_, *region_)) return std::nullopt;
  return AsRepair(MovePeer(view_, region_, from, to.id(), std::move(desc), kOpRegion));
}

RuleChecker::Result RuleChecker::Remove(const Replica& replica, std::string desc) const {
  OperatorBuilder builder(view_, region_, std::move(desc));
  return AsRepair(
      builder.RemovePeerOn(replica.store_id)
          .Build(kOpRegion, fmt::format("rm peer: store [{}]", replica.store_id.value)));
}

RuleChecker::Result RuleChecker::Replace(const Replica& replica, const std::string& why) const {
  if (replica.rule == nullptr) {
    const size_t staying =
        std::ranges::count_if(fit_.replicas(), [](auto& r) { return r.votes && !r.failed; });
    if (replica.votes && !fit_.Filled(true) && staying < fit_.range().Voters()) {
      return ReplaceStandIn(replica, why);
    }
    return Remove(replica, "remove-extra-" + why + "-replica");
  }
  const StoreId from = replica.store_id;
  if (!running_.HasLimit(view_, from, StoreWork::kRemove, *region_)) return std::nullopt;
  // With no other peer to take over, the new one has to lead.
  const bool must_lead =
      from.value == region_->leader.store_id() && BestLeader(view_, *region_, nullptr) == nullptr;
  const StoreInfo* to = FindTarget(*replica.rule, from, [&](const StoreInfo& s) {
    return !(must_lead && view_.config.RejectsLeader(s));
  });
  if (to != nullptr) return Move(from, *to, "replace-" + why + "-replica");
  if (!replica.failed) return std::nullopt;  // The next fit would not let it go.
  if (Result op = AddSubstitute(*replica.rule, from)) return op;
  // No quorum depends on a learner, so it need not hold up the removal of its store.
  if (replica.votes || replica.store->up() || HasSpareStore(replica)) return std::nullopt;
  return Remove(replica, "remove-" + why + "-learner");
}

// An orphan that votes in place of a replica for which the rules have no store.  Any store will do.
RuleChecker::Result RuleChecker::ReplaceStandIn(const Replica& replica,
                                                const std::string& why) const {
  const auto can_be_filled = [&](const RulePtr& rule) {
    return rule->votes() && fit_.Assigned(rule.get()) < rule->count &&
           FindTarget(*rule, StoreId()) != nullptr;
  };
  const StoreId from = replica.store_id;
  if (std::ranges::any_of(fit_.range().rules, can_be_filled) ||
      !running_.HasLimit(view_, from, StoreWork::kRemove, *region_)) {
    return std::nullopt;
  }
  PlacementRule anywhere;
  anywhere.role = RuleRole::kVoter;
  const StoreInfo* to = FindTarget(anywhere, from);
  if (to == nullptr || !view_.rules.customized()) return std::nullopt;
  return Move(from, *to, "replace-" + why + "-replica");
}

bool RuleChecker::IsWorthAwaiting(const Replica& orphan) const {
  if (orphan.failed || region_->IsDown(PeerId(region_->PeerOn(orphan.store_id)->id())))
    return false;
  const RegionFit caught_up = fit_.Moved(orphan.store_id, *orphan.store);
  return caught_up.TotalIsolation() > fit_.TotalIsolation();
}

bool RuleChecker::IsDownForLong(const Replica& replica) const {
  const int64_t limit_ms = view_.config.schedule().max_store_down_ms;
  const StoreInfo* store = replica.store;
  for (const pdpb::PeerStats& down : region_->down_peers) {
    const metapb::Peer* peer = region_->PeerWith(PeerId(down.peer().id()));
    if (peer == nullptr || peer->store_id() != replica.store_id.value) continue;
    if (store == nullptr || store->removed()) return true;
    if (store->silent_ms(view_.now_ms) >= limit_ms &&
        static_cast<double>(down.down_seconds()) * 1000 >= static_cast<double>(limit_ms)) {
      return true;
    }
  }
  // An idle region may not report for a long time, so the silence of a store is evidence enough.
  return store != nullptr && store->up() && IsLost(view_, *store) && CanChange(view_, *region_);
}

const RegionFit::Replica* RuleChecker::LeastIsolated(const PlacementRule& rule) const {
  if (rule.location_labels.empty()) return nullptr;
  const Replica* worst = nullptr;
  std::pair<Isolation, double> worst_rank;
  for (const Replica& r : fit_.replicas()) {
    if (r.rule != &rule) continue;
    const Isolation isolation = fit_.IsolationAt(rule, *r.store, r.store_id);
    if (isolation >= fit_.IdealIsolation(rule, r.store_id)) continue;
    // Then the fullest store. At equal scores the leader stays: moving it costs a transfer.
    const bool leads = r.store_id.value == region_->leader.store_id();
    const std::pair rank(isolation, (leads ? 0.5 : 0) - RegionScore(view_, *r.store, 0));
    if (worst == nullptr || rank < worst_rank) {
      worst = &r;
      worst_rank = rank;
    }
  }
  return worst;
}

}  // namespace tikv::pd
