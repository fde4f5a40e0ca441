#include "e2e/sim/world/backup/site.h"

#include "client/txn/txn_driver.h"
#include "client/watch/async_watch.h"
#include "client/watch/driver_cluster.h"
#include "lib/base/bytes.h"
#include "lib/base/check.h"
#include "lib/engine/mem/mem_engine.h"
#include "lib/rpc/sim/channels.h"
#include "pd/cluster/forced_records.h"
#include "protocol/backup.h"
#include "protocol/reason.h"

namespace tikv::sim {
namespace {

class SimFeed final : public client::ChangeFeed {
 public:
  SimFeed(Threads* threads, const client::WatchContext& context,
          const client::WatchOptions& options)
      : threads_(*threads),
        strand_(*context.strand),
        watch_(std::make_unique<client::AsyncWatch>(context, options)) {}
  ~SimFeed() override {
    strand_.Post([watch = std::move(watch_)] {});
  }

  absl::Status Start() {
    return threads_.Await<absl::Status>(
        [this](auto done) { strand_.Post([this, done] { watch_->Start(done); }); });
  }

  client::AsyncWatch::Events Next(std::chrono::milliseconds timeout) override {
    if (!pending_)
      strand_.Post([watch = watch_.get(), done = pending_.emplace(&threads_).Setter()] {
        watch->Next(done);
      });
    std::optional<client::AsyncWatch::Events> events = pending_->Take(timeout);
    if (events) pending_.reset();
    return std::move(events).value_or(std::vector<client::WatchEvent>());
  }

  std::string Obstacle() override { return watch_->Obstacle(); }

 private:
  Threads& threads_;
  Executor& strand_;
  std::unique_ptr<client::AsyncWatch> watch_;
  std::optional<Future<client::AsyncWatch::Events>> pending_;
};

class SimClusterPort final : public client::ClusterPort {
 public:
  SimClusterPort(DrillWorld* world, Machine* machine, Threads* threads, Trap* trap,
                 const std::string& pd)
      : threads_(*threads),
        random_(world->random.Next()),
        strand_(machine->NewStrand("client")),
        network_(rpc::SimProcess(&world->network, machine)),
        channels_(trap->Guard(&network_, strand_.get())),
        driver_({.pd_endpoints = {pd}}, {}, {channels_.get()}, strand_.get(), machine->clock(),
                random_),
        rest_(std::bind_front(&SimClusterPort::Fetch, this, pd), threads, {""},
              std::chrono::seconds(10)) {
    rest_.changes_are_idempotent = true;  // As in tikv-ctl.
  }

  Threads& threads() override { return threads_; }
  pdchannel::PdChannel& pd() override { return driver_.pd(); }
  const client::PdApi& rest() override { return rest_; }
  rpc::ChannelPool& channels() override { return *channels_; }

  absl::StatusOr<std::shared_ptr<client::TxnContext>> Driver(const std::string&) override {
    if (watched_ == nullptr) {
      RETURN_IF_ERROR(threads_.Await<absl::Status>(
          [this](auto done) { strand_->Post([this, done] { driver_.Connect(done); }); }));
      watched_ = std::make_unique<client::DriverCluster>(&driver_);
    }
    return std::shared_ptr<client::TxnContext>(std::shared_ptr<void>(), driver_.context());
  }

  absl::StatusOr<std::unique_ptr<client::ChangeFeed>> OpenFeed(
      const client::WatchOptions& options) override {
    const client::WatchContext context{strand_.get(),  &threads_.clock(),        channels_.get(),
                                       watched_.get(), driver_.context()->codec, &files_,
                                       &random_};
    auto feed = std::make_unique<SimFeed>(&threads_, context, options);
    RETURN_IF_ERROR(feed->Start());
    return feed;
  }

  absl::StatusOr<std::vector<std::string>> ScanStoredKeys(const std::string&, const std::string&,
                                                          uint32_t, Duration) override {
    return Unimplemented("only backups of upstream TiKV need this");
  }

 private:
  absl::StatusOr<http::Response> Fetch(const std::string& pd, const http::ClientRequest& request) {
    rpc::CallOptions options{.timeout = request.timeout};
    if (const auto claim = http::FindHeader(request.headers, protocol::kClaimHeader))
      options.metadata = {{kRestClaimKey, std::string(*claim)}};
    ASSIGN_OR_RETURN(
        const std::string reply, threads_.Await<absl::StatusOr<std::string>>([&](auto done) {
          channels_->Get(pd)->Unary(
              kRestPath, fmt::format("{} {} {}", request.method, request.url, request.body),
              options, done);
        }));
    std::string_view rest = reply;
    const int status = LeadingNumber<int>(TakeUntil(&rest, ' '));
    const std::string reason(TakeUntil(&rest, ' '));
    http::Response response = http::Response::Json(status, std::string(rest));
    if (!reason.empty()) response.headers.emplace_back(protocol::kReasonHeader, reason);
    return response;
  }

  Threads& threads_;
  Random random_;
  SimFileSystem files_{random_};
  const std::unique_ptr<Executor> strand_;
  rpc::SimChannelPool network_;
  const std::unique_ptr<rpc::ChannelPool> channels_;
  client::TxnDriver driver_;
  client::PdApi rest_;
  std::unique_ptr<client::DriverCluster> watched_;
};

}  // namespace

void DrillWorld::Note(std::string_view what) {
  if (listener.event) listener.event(scheduler.Now() - MonotonicTime{0}, what);
}

void DrillWorld::Violate(const char* invariant, const std::string& what) {
  if (!report.ok()) return;
  report.invariant = invariant;
  report.what = what;
  Note(fmt::format("{} is broken: {}", invariant, what));
}

std::unique_ptr<client::Repository> DrillWorld::OpenRepository(Threads* waits, Trap* trap) {
  const objstore::Location location = objstore::ParseLocation("/bucket").value();
  const std::vector<std::string> keys = {std::string(plan.seed % 4 == 0 ? 32 : 0, 'k')};
  return std::make_unique<client::Repository>(bucket.Open(location, waits, trap), location, keys,
                                              waits != nullptr ? waits : &fibers);
}

Site::Site(DrillWorld* world, int number, uint32_t stores) : world_(*world), number_(number) {
  const Options& o = world->plan.options;
  const ClockError clock{.wall_offset = world->UpTo(2 * o.clock_offset) - o.clock_offset};
  const auto add_machine = [&](const std::string& name) -> std::shared_ptr<log::Output> {
    machines_.emplace_back(&world->scheduler, name, clock);
    disks_.emplace_back(Random(world->plan.seed, name + "/disk"));
    return world->listener.log ? log::FunctionOutput(std::bind_front(world->listener.log, name))
                               : nullptr;
  };

  PdNodeOptions pd = PdNode::FirstMember(number, 0, world->plan.seed);
  pd.new_engine = [](FileSystem* fs, const std::string& dir) {
    return engine::OpenMemEngine(fs, dir);
  };
  pd.serves_rest = true;
  pd.log = add_machine(pd.config.name);
  pd.config_text = fmt::format(
      "[replication]\nmax-replicas = {}\n[schedule]\nmax-merge-region-keys = "
      "{}\nsplit-merge-interval = \"10s\"\n"
      "[gc]\nlifetime = \"{}s\"\nmin-lifetime = \"1s\"\nrun-interval = \"10s\"\nclient-wait-time = "
      "\"0s\"\n",
      stores, o.merge_keys, o.gc_lifetime / std::chrono::seconds(1));
  pd_ = std::make_unique<PdNode>(std::move(pd), &machines_.back(), &world->network, &disks_.back());

  for (uint32_t i = 1; i <= stores; ++i) {
    StoreNodeOptions store{.name = fmt::format("store-{}{}", number, i),
                           .pd_endpoints = {pd_address()},
                           .raftstore = ConfigOf(o),
                           .seed = world->plan.seed,
                           .resolved_ts_interval = o.resolved_ts_interval,
                           .bucket = &world->bucket};
    store.log = add_machine(store.name);
    stores_.push_back(std::make_unique<StoreNode>(std::move(store), &machines_.back(),
                                                  &world->network, &disks_.back()));
  }
  StartStopped();
}

void Site::CutPower(size_t server) {
  server == 0 ? pd_->CutPower() : stores_[server - 1]->CutPower();
}

void Site::CutPower() {
  for (size_t server = 0; server < servers(); ++server) CutPower(server);
}

void Site::StartStopped() {
  if (!pd_->alive()) CHECK_OK(pd_->Start());
  for (const auto& store : stores_) {
    if (!store->running()) store->Start();
  }
}

void Site::LagPd() {
  world_.Note(fmt::format("a member of {}'s PD falls behind", name()));
  lagging_disk_ = pd_->disk()->CopyAfterCrash(Random(world_.random.Next()));
}

void Site::ForcePd() {
  world_.Note(fmt::format("{}'s PD is lost, and that member is forced", name()));
  ++world_.report.counts["forced PDs"];
  const PdNodeOptions options = pd_->options();
  Machine* const machine = pd_->machine();
  pd_->CutPower();
  pd_ = nullptr;
  forced_disk_ = std::move(lagging_disk_);
  {
    const auto storage = pd::meta::Storage::Open(
        forced_disk_.get(), options.config.data_dir,
        std::bind_front(options.new_engine, forced_disk_.get()), world_.random.Next(), {});
    CHECK_OK(storage.status());
    CHECK_OK((*storage)->ForceNewCluster("/pd/", [&](const auto& records) {
      return pd::ForcedRecords(records, machine->clock()->Wall().millis(), world_.random.Next());
    }));
  }
  pd_ = std::make_unique<PdNode>(options, machine, &world_.network, forced_disk_.get());
  CHECK_OK(pd_->Start());
}

Program::Program(DrillWorld* world, Site* site, const std::string& name)
    : world_(*world),
      site_(*site),
      machine_(&world->scheduler,
               fmt::format("{} {} #{}", site->name(), name, ++world->report.counts["programs"])),
      progress_(
          machine_.clock(),
          [this](std::string_view line) {
            if (line.find('%') == line.npos)
              world_.Note(fmt::format("{}: {}", machine_.name(), line.substr(0, line.size() - 1)));
            if (line.starts_with("resuming backup")) has_resumed_ = true;
            if (line.starts_with("starting over")) has_resumed_ = false;
            if (line.starts_with("making a full backup")) ++world_.report.counts["broken chains"];
            if (line.starts_with("making a full backup: garbage collection has passed"))
              ++world_.report.counts["chains that GC has ended"];
            if (line.starts_with("making a full backup: another run is removing"))
              ++world_.report.counts["chains that a removal has ended"];
            if (line.starts_with("warning: cannot hold GC")) ++world_.report.counts["failed holds"];
          }),
      port_(std::make_shared<SimClusterPort>(world, &machine_, &fibers_, &trap_,
                                             site->pd_address())) {}

Program& Program::Launch(DrillWorld* world, Site* site, const std::string& name, Main main) {
  auto* const program = new Program(world, site, name);
  program->fibers_.Post([program, main = std::move(main)] { program->End(program->Run(main)); });
  return *program;
}

absl::Status Program::Run(const Main& main) {
  ASSIGN_OR_RETURN(cluster_, client::ClusterLink::Connect(port_, std::chrono::seconds(20)));
  site_.id = cluster_->id();
  return main(*this);
}

void Program::End(absl::Status result) {
  world_.Note(fmt::format("{} ends: {}", machine_.name(), result.ok() ? "OK" : Message(result)));
  result_ = std::move(result);
  ended_->Notify();
  machine_.Kill();
}

void Program::Kill() {
  if (running()) End(Cancelled("killed"));
}

bool Program::StallAt(Trap::Place place) {
  constexpr Duration kPatience = std::chrono::seconds(15), kPoll = std::chrono::milliseconds(50);
  Resume();
  trap_.Set(place);
  const MonotonicTime deadline = world_.scheduler.Now() + kPatience;
  while (running() && !machine_.paused() && world_.scheduler.Now() < deadline)
    world_.fibers.Sleep(kPoll);
  trap_.Set({});
  if (!running() || !machine_.paused()) return false;
  world_.Note(machine_.name() + " stalls");
  return true;
}

void Program::Resume() {
  if (running() && machine_.paused()) world_.Note(machine_.name() + " goes on");
  machine_.Resume();
}

absl::Status Program::Wait() {
  if (running()) ended_->Wait(std::nullopt);
  return result_.value();
}

}  // namespace tikv::sim
