#include "e2e/sim/world/sessions.h"

#include "e2e/sim/loads/txn_runner.h"

namespace tikv::sim {

Sessions::Sessions(Cluster* cluster) : cluster_(cluster) {
  const Plan& plan = cluster->plan();
  for (size_t i = 0; i < plan.workloads.size(); ++i) {
    const Workload& workload = plan.workloads[i];
    loads_.push_back(NewLoad(workload, fmt::format("{}/", i), &stamps_));
    for (uint32_t j = 0; j < workload.clients; ++j) {
      ClientNode* const client =
          cluster->clients()[sessions_.size() % cluster->clients().size()].get();
      sessions_.push_back(std::make_unique<Session>(Session{
          loads_.back().get(), client, Random(plan.seed, fmt::format("load-{}-{}", i, j))}));
    }
  }
}

void Sessions::Begin() {
  for (const auto& session : sessions_) Next(session.get());
}

Duration Sessions::DrawPause(Session* session) const {
  const auto up_to = [session](Duration most) {
    return Duration(
        static_cast<int64_t>(session->random.Uniform(static_cast<uint64_t>(most.count()) + 1)));
  };
  const Workload& workload = session->load->workload();
  if (!workload.bursts || workload.pause == Duration(0)) return up_to(2 * workload.pause);
  const Options& o = cluster_->plan().options;
  const Duration into_period = (cluster_->scheduler().Now() - MonotonicTime{0}) % workload.pause;
  return workload.pause - into_period + up_to(4 * (o.network_delay + o.sync_time));
}

void Sessions::Next(Session* session) {
  const Workload& workload = session->load->workload();
  if (ended_ || (workload.max_ops > 0 && session->load->begun() >= workload.max_ops)) return;
  session->client->strand()->PostAfter(DrawPause(session), [this, session] {
    if (ended_) return;
    ++running_;
    session->load->Step(session->client, &session->random, [this, session] {
      --running_;
      Next(session);
    });
  });
}

std::string Sessions::ClearLocks() {
  if (clearing_ > 0) return "locks that were left behind cannot be resolved";
  const std::vector<std::string> locked = cluster_->txn_ledger().mvcc().LockedKeys();
  if (locked.empty()) return "";
  clearing_ = locked.size();
  ClientNode* const client = cluster_->clients().front().get();
  for (const std::string& key : locked) {
    client->strand()->Post([this, client, key] {
      TxnScript script;
      script.steps.push_back(TxnStep::Lock({key}));
      client->transactions()->Run(std::move(script), [this](const TxnResult&) { --clearing_; });
    });
  }
  return fmt::format("{} keys stay locked, among them {}", locked.size(), locked.front());
}

void Sessions::ReadBack(Callback<> done) { ReadNext(0, std::move(done)); }

void Sessions::ReadNext(size_t load, Callback<> done) {
  if (load == loads_.size()) return std::move(done)();
  if (cluster_->clients().empty()) return;  // The run is over.
  ClientNode* const client = cluster_->clients()[load % cluster_->clients().size()].get();
  client->strand()->Post([this, load, client, done = std::move(done)]() mutable {
    loads_[load]->ReadBack(client, [this, load, done = std::move(done)]() mutable {
      ReadNext(load + 1, std::move(done));
    });
  });
}

absl::Status Sessions::Check() {
  absl::Status first;
  for (const auto& load : loads_) {
    const absl::Status checked = load->Check();
    if (IsViolation(checked)) return checked;
    if (first.ok()) first = checked;
  }
  return first;
}

std::map<std::string, uint64_t> Sessions::Counts() const {
  std::map<std::string, uint64_t> counts;
  for (const auto& load : loads_) load->AddCounts(&counts);
  return counts;
}

uint64_t Sessions::begun() const {
  uint64_t n = 0;
  for (const auto& load : loads_) n += load->begun();
  return n;
}

uint64_t Sessions::answered() const {
  uint64_t n = 0;
  for (const auto& load : loads_) n += load->answered();
  return n;
}

}  // namespace tikv::sim
