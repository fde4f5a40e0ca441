#include "e2e/sim/pd/pd_drill.h"

#include <absl/strings/match.h>

#include <array>

#include "lib/engine/mem/mem_engine.h"
#include "pd/meta/store/replicated_store.h"

namespace tikv::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr Duration kStorm = seconds(20);
constexpr Duration kCalm = seconds(15);

PdNodeOptions Complete(PdNodeOptions options, PdAudit* audit) {
  options.new_engine = [](FileSystem* fs, const std::string& dir) {
    return engine::OpenMemEngine(fs, dir);
  };
  options.audit = audit;
  return options;
}

TaskOrder DrawOrder(uint64_t seed) {
  return std::array{TaskOrder::kUniform, TaskOrder::kFifo,
                    TaskOrder::kPriorities}[Random(seed, "order").Uniform(3)];
}

// Where a member stands, for whoever looks into a violation.
std::string Describe(const PdNode& node) {
  pd::meta::ReplicatedStore& store = node.member().store();
  const pd::meta::ReplicaView& view = store.replica().view();
  std::string text = fmt::format(
      "{} is {:x}: term {}, leader {:x}, commit {}, applied {}, voter {}, members", node.name(),
      store.Self().id, view.term, view.leader, view.commit, view.applied, view.voter);
  for (const pd::meta::Member& member : store.Members()) {
    text += fmt::format(" {:x}{}", member.id, member.is_learner ? " (learner)" : "");
  }
  return text;
}

}  // namespace

PdHost::PdHost(PdNodeOptions options, PdAudit* audit, Scheduler* scheduler, Network* network,
               ClockError clock)
    : machine(scheduler, options.config.name, clock),
      random(options.seed, machine.name() + "/disk"),
      disk(Random(options.seed, machine.name()), [scheduler](Duration d) { scheduler->Block(d); }),
      pd(Complete(std::move(options), audit), &machine, network, &disk) {
  SlowDown(Duration(0));
}

void PdHost::SlowDown(Duration most) {
  disk.DelayBy([this, most](const DiskAccess& access) {
    if (access.kind != DiskAccess::kSync) return Duration(0);
    const auto range = std::chrono::microseconds(2'000) + most;
    return Duration(static_cast<int64_t>(random.Uniform(static_cast<uint64_t>(range.count()))));
  });
}

PdDrill::PdDrill(uint64_t seed)
    : seed_(seed), scheduler_({.seed = seed, .order = DrawOrder(seed)}) {
  const int members = std::array{1, 3, 3, 3, 5}[random_.Uniform(5)];
  context_.network = &network_;
  context_.audit = &audit_;
  context_.violated = [this](std::string_view invariant, const std::string& what) {
    violations_.push_back(fmt::format("{}: {}", invariant, what));
    Note("VIOLATION " + violations_.back());
  };
  for (int i = 1; i <= members; ++i) AddHost(PdNode::FirstMember(i, members, seed));
  const uint64_t clients = random_.Between(2, 6);
  for (uint64_t i = 0; i <= clients; ++i) {
    client_machines_.push_back(std::make_unique<Machine>(&scheduler_, fmt::format("client-{}", i)));
    if (i > 0) {
      users_.push_back(std::make_unique<PdUser>(&context_, client_machines_.back().get(), seed));
    }
  }
  watcher_ = std::make_unique<PdWatcher>(&context_, client_machines_[0].get(), seed);
}

PdDrill::~PdDrill() {
  watcher_ = nullptr;
  users_.clear();
  hosts_.clear();
  retired_.clear();
}

void PdDrill::AddHost(PdNodeOptions options) {
  ClockError clock;
  clock.boot = Draw(1, 1'000'000);
  clock.wall_offset = Draw(0, 200) - milliseconds(100);
  clock.drift_ppm = static_cast<double>(random_.Uniform(400)) - 200;
  context_.endpoints.push_back(options.config.name + ":2379");
  hosts_.push_back(
      std::make_unique<PdHost>(std::move(options), &audit_, &scheduler_, &network_, clock));
  ++machines_;
}

void PdDrill::Note(const std::string& what) {
  log_.push_back(
      fmt::format("{:9.3f} s  {}", static_cast<double>(scheduler_.Now().nanos) / 1e9, what));
}

Duration PdDrill::Draw(int64_t low_ms, int64_t high_ms) {
  return milliseconds(
      random_.Between(static_cast<uint64_t>(low_ms), static_cast<uint64_t>(high_ms)));
}

void PdDrill::RunUntilTime(MonotonicTime end) {
  for (;;) {
    const bool due = !agenda_.empty() && agenda_.begin()->first <= end;
    const MonotonicTime next = due ? agenda_.begin()->first : end;
    // What happens on the way may have something done at once.
    if (next > scheduler_.Now()) {
      scheduler_.RunFor(next - scheduler_.Now());
    } else if (due) {
      auto entry = agenda_.extract(agenda_.begin());
      entry.mapped()();
    } else {
      return;
    }
  }
}

// A member that was removed ends and says so.
void PdDrill::Retire() {
  for (auto it = hosts_.begin(); it != hosts_.end();) {
    if ((*it)->pd.ended().ToString().find("removed from the cluster") == std::string::npos) {
      ++it;
      continue;
    }
    Note((*it)->pd.name() + " has left");
    (*it)->pd.Kill();
    std::erase(context_.endpoints, (*it)->pd.name() + ":2379");
    retired_.push_back(std::move(*it));
    it = hosts_.erase(it);
  }
}

// Whoever runs a server starts it again, whyever it has ended.
void PdDrill::Supervise() {
  Retire();
  for (auto& host : hosts_) {
    if (host->pd.alive()) continue;
    if (!host->pd.ended().ok()) {
      Note(fmt::format("{} has ended: {}", host->pd.name(), host->pd.ended().ToString()));
    }
    const absl::Status status = host->pd.Start();
    Note(fmt::format("{} starts: {}", host->pd.name(), status.ToString()));
    // An error of the disk is one of ours; damage that it finds is not.
    if (absl::IsDataLoss(status) && !absl::StrContains(status.message(), "has failed")) {
      context_.violated("start", host->pd.name() + " lost its data");
    }
  }
  Later(Draw(100, 3'000), [this] { Supervise(); });
}

// The services of a cluster want to know one store and one region.
void PdDrill::Bootstrap() {
  const std::unique_ptr<Executor> strand = store_.NewStrand("store");
  rpc::SimChannelPool channels(rpc::SimProcess(&network_, &store_));
  pdchannel::PdChannel pd({.endpoints = context_.endpoints}, &channels, strand.get(),
                          store_.clock());
  server::PdClientGrpc client(&pd, store_.clock());
  absl::Status result = absl::UnknownError("no answer");
  bool answered = false;
  client.AllocIds(3, [&](absl::StatusOr<std::vector<uint64_t>> ids) {
    if (!ids.ok()) {
      result = ids.status();
      answered = true;
      return;
    }
    metapb::Store store;
    store.set_id(ids->at(0));
    store.set_address("store-1:20160");
    store.set_version("8.5.4");
    metapb::Region region;
    region.set_id(ids->at(1));
    region.mutable_region_epoch()->set_version(1);
    region.mutable_region_epoch()->set_conf_ver(1);
    metapb::Peer* peer = region.add_peers();
    peer->set_id(ids->at(2));
    peer->set_store_id(store.id());
    client.Bootstrap(store, region, [&](absl::Status status) {
      result = std::move(status);
      answered = true;
    });
  });
  scheduler_.RunUntil([&] { return answered; }, seconds(30));
  if (!result.ok()) context_.violated("I45", "bootstrap: " + result.ToString());
  store_.Kill();
}

void PdDrill::Execute() {
  Supervise();
  Bootstrap();
  for (auto& user : users_) user->Start();
  watcher_->Start();
  const MonotonicTime end = scheduler_.Now() + kStorm;
  const int64_t gap = std::array{300, 1'000, 4'000}[random_.Uniform(3)];
  while (scheduler_.Now() < end && violations_.empty()) {
    RunUntilTime(scheduler_.Now() + Draw(0, 2 * gap));
    Fault();
  }
  Heal();
  DemandHealth();
}

void PdDrill::Heal() {
  Note("all is well from here on");
  agenda_.clear();
  network_.HealAll();
  for (auto& host : hosts_) {
    if (host->machine.paused()) host->machine.Resume();
    if (host->disk.stopped()) host->pd.CutPower();
    host->disk.StopBefore(0);
    host->disk.StopBeforeSync(0);
    host->SlowDown(Duration(0));
  }
  Supervise();
  RunUntilTime(scheduler_.Now() + kCalm);
}

void PdDrill::DemandHealth() {
  std::vector<uint64_t> before;
  for (auto& user : users_) before.push_back(user->answered());
  RunUntilTime(scheduler_.Now() + seconds(5));
  for (size_t i = 0; i < users_.size(); ++i) {
    if (users_[i]->answered() == before[i]) {
      context_.violated("I45", "no answers for " + users_[i]->Describe());
    }
    users_[i]->Stop();
  }
  const auto idle = [this] {
    return std::all_of(users_.begin(), users_.end(), [](auto& user) { return user->idle(); });
  };
  if (!scheduler_.RunUntil(idle, seconds(15))) context_.violated("I45", "calls do not end");
  if (!scheduler_.RunUntil([this] { return watcher_->CaughtUp(); }, seconds(20))) {
    context_.violated("watch", "a watcher misses acknowledged changes");
  }
  RunUntilTime(scheduler_.Now() + seconds(3));
  // PD writes by itself now and then: such a change may be on its way just then.
  const std::vector<PdNode*> members = MembersByLeader();
  scheduler_.RunUntil([&] { return audit_.Agree(members); }, seconds(3));
  audit_.CheckAgreement(members);
  for (auto& host : hosts_) {
    if (!violations_.empty() && host->pd.running()) Note(Describe(host->pd));
  }
}

// All that run must be members by now, and all members run.
std::vector<PdNode*> PdDrill::MembersByLeader() {
  std::vector<PdNode*> members;
  size_t listed = 0;
  for (auto& host : hosts_) {
    if (!host->pd.running()) {
      context_.violated("I45", host->pd.name() + " does not run: " + host->pd.ended().ToString());
      continue;
    }
    members.push_back(&host->pd);
    if (host->pd.member().store().IsLeader()) listed = host->pd.member().store().Members().size();
  }
  if (listed != members.size()) {
    context_.violated("I45", fmt::format("{} members run, {} are listed", members.size(), listed));
  }
  return members;
}

}  // namespace tikv::sim
