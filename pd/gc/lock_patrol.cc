#include "pd/gc/lock_patrol.h"

#include <deque>

#include "lib/base/cluster_format.h"
#include "lib/base/probe.h"
#include "lib/base/status.h"
#include "lib/metrics/metrics.h"
#include "pd/cluster/cluster.h"
#include "pd/gc/lock_inquiry.h"
#include "pd/gc/lock_removal.h"
#include "pd/tso/tso.h"

namespace tikv::pd {
namespace {

using protocol::LockDecision;

absl::Status CheckPatrolFormat(Cluster* cluster) {
  const int format = cluster->Read([](const ClusterState& s) { return s.usable_format(); });
  return CheckFeatureFormat("the lock patrol", kLockCareFormat, format);
}

}  // namespace

// The patrol of one leadership.  Its timer and its calls keep it alive.
class LockPatrol::Term : public std::enable_shared_from_this<Term> {
 public:
  Term(LockPatrol* patrol, uint64_t term)
      : patrol_(*patrol), host_(patrol->cluster_->host()), term_(term), known_(patrol->times_) {}

  bool leads() const { return host_.meta->leader_term() == term_; }
  bool has_made_a_round() const { return has_made_a_round_; }
  OldTransactions& known() { return known_; }

  void BeginRound() {
    if (!leads()) return ShowCount(0);
    const std::optional<uint64_t> now = NowTs();
    if (!now || !CheckPatrolFormat(patrol_.cluster_).ok()) return AwaitRound();
    if (const size_t surplus = known_.EndSurplus(*now); surplus > 0) {
      patrol_.cluster_->Warn(
          {fmt::format("rolling back {} old transactions, because only {} may have long TTLs; see "
                       "`tikv-ctl locks --old`",
                       surplus, OldTransactions::kMaxLongTtls)});
    }
    replicapb::PatrolRequest request = known_.BeginRound(*now);
    request.set_cluster_id(patrol_.cluster_->cluster_id());
    complete_ = true;
    unanswered_ = 1;
    for (const std::string& address : Addresses()) Ask(address, request);
    OnAnswer();
  }

 private:
  static constexpr std::chrono::seconds kStoreTimeout{2};
  // Pushes and removals have limits of their own, so that long sweeps delay no push.
  static constexpr int kMaxInquiries = 32;
  static constexpr int kMaxRemovals = 16;
  // Among many locks each sweep is costly, so removals queue up and share a few.
  static constexpr int kMaxRemovalsInACrowd = 2;

  std::optional<uint64_t> NowTs() const {
    if (!patrol_.cluster_->bootstrapped() || !host_.tso->IsServing()) return std::nullopt;
    const auto now = host_.tso->Allocate(1);
    return now.ok() ? std::optional(now->Compose()) : std::nullopt;
  }

  // Of the stores that may answer.
  std::vector<std::string> Addresses() const {
    const int64_t now_ms = patrol_.cluster_->NowMs();
    return patrol_.cluster_->Read([now_ms](const ClusterState& s) {
      std::vector<std::string> addresses;
      for (const auto& [id, store] : s.stores.all()) {
        if (store.removed() || store.SilentFor(kDisconnectedMs, now_ms, s.leader_since_ms))
          continue;
        addresses.push_back(store.meta.address());
      }
      return addresses;
    });
  }

  void Ask(const std::string& address, const replicapb::PatrolRequest& request) {
    ++unanswered_;
    rpc::CallUnary<replicapb::PatrolResponse>(
        *patrol_.channels_->Get(address), "/replicapb.Replicas/PatrolLocks", request,
        {.timeout = kStoreTimeout, .runner = host_.executor},
        [self = shared_from_this()](const absl::StatusOr<replicapb::PatrolResponse>& report) {
          if (report.ok()) self->known_.Add(*report, self->host_.clock->Now());
          self->complete_ &= report.ok() && !report->partial();
          self->OnAnswer();
        });
  }

  void OnAnswer() {
    if (--unanswered_ > 0) return;
    known_.EndRound(complete_, host_.clock->Now());
    has_made_a_round_ = true;
    ShowCount(known_.size());
    StartVisits();
    AwaitRound();
  }

  void AwaitRound() {
    host_.executor->PostAfter(patrol_.times_.interval,
                              [self = shared_from_this()] { self->BeginRound(); });
  }

  void ShowCount(size_t count) const {
    if (patrol_.known_ != nullptr) patrol_.known_->Set(static_cast<double>(count));
  }

  void StartVisits() {
    if (known_.size() == 0 || !leads()) return;
    const std::optional<uint64_t> now = NowTs();
    while (now && inquiries_ < kMaxInquiries) {
      std::optional<OldTransactions::Visit> visit = known_.NextVisit(*now, host_.clock->Now());
      if (!visit) return;
      ++inquiries_;
      RegionCaller caller = RegionCaller::Of(patrol_.cluster_, patrol_.channels_);
      caller.timeout = kStoreTimeout;
      const LockDecision decision = visit->decision;
      // From a task of its own, since an inquiry may fail inside the call.
      Decide(caller, decision,
             [self = shared_from_this(),
              visit = *std::move(visit)](absl::StatusOr<LockDecision> verdict) mutable {
               self->host_.executor->Post(
                   [self, visit = std::move(visit), verdict = std::move(verdict)]() mutable {
                     --self->inquiries_;
                     self->OnVerdict(std::move(visit), verdict);
                     self->StartVisits();
                   });
             });
    }
  }

  void OnVerdict(OldTransactions::Visit visit, const absl::StatusOr<LockDecision>& verdict);
  void StartRemovals();

  void EndVisit(const OldTransaction::Key& key, const OldTransactions::Finding& finding) {
    known_.OnVisited(key, finding, host_.clock->Now());
  }

  LockPatrol& patrol_;
  const Host& host_;
  const uint64_t term_;
  OldTransactions known_;
  bool has_made_a_round_ = false;
  // Of the round under way.
  size_t unanswered_ = 0;
  bool complete_ = false;
  // Visits under way.
  int inquiries_ = 0;
  int removals_ = 0;
  std::deque<DueRemoval> due_removals_;
};

void LockPatrol::Term::OnVerdict(OldTransactions::Visit visit,
                                 const absl::StatusOr<LockDecision>& verdict) {
  using State = LockDecision::State;
  if (!verdict.ok()) return EndVisit(visit.key, {.status = verdict.status()});
  if (verdict->state() == State::kAlive) return EndVisit(visit.key, {});
  if (verdict->state() == State::kPushed) {
    PROBE("patrol: pushes a live transaction");
    return EndVisit(visit.key, {.pushed_ts = verdict->pushed_ts()});
  }
  if (verdict->state() == State::kEnded && verdict->commit_ts() == 0)
    known_.OnRolledBack(visit.key);
  due_removals_.push_back({std::move(visit), *verdict});
  StartRemovals();
}

void LockPatrol::Term::StartRemovals() {
  const bool crowded = known_.size() > OldTransactions::kMaxLongTtls;
  const int limit = crowded ? kMaxRemovalsInACrowd : kMaxRemovals;
  while (removals_ < limit && !due_removals_.empty() && leads()) {
    PROBE("patrol: removes the locks of a transaction");
    std::vector<DueRemoval> batch = TakeRemovalBatch(&due_removals_);
    std::vector<OldTransaction::Key> keys;
    keys.reserve(batch.size());
    for (const DueRemoval& removal : batch) keys.push_back(removal.visit.key);
    ++removals_;
    if (patrol_.sweeps_ != nullptr) patrol_.sweeps_->Add(keys.size());
    const auto done = [self = shared_from_this(), keys](const absl::Status& status) {
      self->host_.executor->Post([self, keys, status] {
        --self->removals_;
        for (const auto& key : keys) self->EndVisit(key, {.status = status, .ended = true});
        self->StartRemovals();
      });
    };
    RemoveLocks(RegionCaller::Of(patrol_.cluster_, patrol_.channels_), std::move(batch), done);
  }
}

LockPatrol::LockPatrol(Cluster* cluster, rpc::ChannelPool* channels, PatrolTimes times)
    : cluster_(cluster), channels_(channels), times_(times) {
  metrics::Registry* registry = cluster->host().metrics;
  if (registry == nullptr) return;
  known_ = &registry->AddGauge("pd_lock_patrol_transactions",
                               "Transactions that have had locks for more than a second.");
  sweeps_ = &registry->AddCounter("pd_lock_patrol_removals_total",
                                  "Times that PD has removed the locks of an ended transaction.");
}

LockPatrol::~LockPatrol() = default;

void LockPatrol::OnBecomeLeader(uint64_t term) {
  cluster_->host().executor->Post([this, term] {
    term_ = std::make_shared<Term>(this, term);
    term_->BeginRound();
  });
}

absl::Status LockPatrol::CheckRunning() const {
  RETURN_IF_ERROR(CheckPatrolFormat(cluster_));
  if (term_ != nullptr && term_->leads() && term_->has_made_a_round()) return absl::OkStatus();
  return Unavailable("PD's leader has not asked the stores for their locks yet");
}

void LockPatrol::List(size_t limit, Callback<absl::StatusOr<Listing>> done) {
  cluster_->host().executor->Post([this, limit, done = std::move(done)]() mutable {
    if (absl::Status status = CheckRunning(); !status.ok()) return std::move(done)(status);
    std::move(done)(Listing{term_->known().List(limit), term_->known().size()});
  });
}

void LockPatrol::Doom(uint64_t start_ts, std::optional<std::string> primary,
                      Callback<absl::Status> done) {
  cluster_->host().executor->Post(
      [this, start_ts, primary = std::move(primary), done = std::move(done)]() mutable {
        const absl::Status running = CheckRunning();
        std::move(done)(running.ok() ? term_->known().Doom(start_ts, primary) : running);
      });
}

}  // namespace tikv::pd
