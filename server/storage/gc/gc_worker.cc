#include "server/storage/gc/gc_worker.h"

#include <algorithm>

#include "lib/base/status.h"
#include "proto/extension_fields.h"
#include "proto/pdpb.pb.h"
#include "server/codec/keys.h"

namespace tikv::server {

SafePointSource SafePointsFromPd(
    std::function<void(Callback<absl::StatusOr<pdpb::GetAllKeyspacesGCStatesResponse>>)> ask,
    bool keyspaces) {
  return [ask = std::move(ask), keyspaces](Callback<absl::StatusOr<SafePoints>> done) {
    ask([keyspaces, done = std::move(done)](
            absl::StatusOr<pdpb::GetAllKeyspacesGCStatesResponse> response) mutable {
      if (!response.ok()) return std::move(done)(response.status());
      SafePoints points;
      points.standby_position = ExtensionOf<replicapb::StandbyFields>(*response).position();
      for (const pdpb::GCState& state : response->gc_states()) {
        const uint32_t id = state.keyspace_scope().keyspace_id();
        if (id == UINT32_MAX) {
          points.unified = state.gc_safe_point();
        } else if (keyspaces && state.is_keyspace_level_gc()) {
          points.by_keyspace[id] = state.gc_safe_point();
        }
      }
      std::move(done)(std::move(points));
    });
  };
}

// One Raft entry's worth of a batch.  The batch must outlive it.
class GcWorker::Deletion final : public Command {
 public:
  Deletion(const GarbageBatch& batch, std::optional<Unfinished> from, Callback<Deleted> done)
      : plan_{.access = Access::kSettle,
              .keys = KeysOf(batch.keys),
              .written_ts = batch.safe_point},
        from_(std::move(from)),
        done_(std::move(done)) {
    // A transaction that began at the safe point may still need its rollback record.
    request_.set_safe_point(batch.safe_point - 1);
  }

  const Plan& plan() const override { return plan_; }
  Refusal Run(Scope* scope) override {
    scope->unfinished = from_;
    Refusal refusal = Execute(request_, scope, nullptr);
    result_ = {
        {}, scope->writer.command().encoded(), std::exchange(scope->unfinished, std::nullopt)};
    return refusal;
  }
  void Finish() override { std::move(done_)(std::move(result_)); }
  void Refuse(KeyError error) override {
    Fail(StorageError::Engine(Internal("{}", error.ShortDebugString())));
  }
  void Fail(StorageError error) override { std::move(done_)(Deleted{std::move(error)}); }

 private:
  const Plan plan_;
  const std::optional<Unfinished> from_;
  kvrpcpb::GCRequest request_;
  Deleted result_;
  Callback<Deleted> done_;
};

GcWorker::GcWorker(GcDependencies deps, metrics::Registry* registry)
    : deps_(std::move(deps)),
      points_(deps_.storage->safe_points().current()),
      safe_point_gauge_(
          registry->AddGauge("tikv_gcworker_autogc_safe_point", "GC safe point in use.")),
      keyspace_safe_points_(registry->AddGaugeFamily("tikv_gcworker_safe_point_seconds",
                                                     "GC safe point as Unix time.", {"keyspace"})),
      waiting_versions_(registry->AddGaugeFamily(
          "tikv_gcworker_waiting_versions",
          "Replaced and deleted versions that the GC safe point has not passed; a low estimate.",
          {"keyspace"})),
      metrics_(registry) {
  // Every store exports these, also one that never starts its worker.
  waiting_versions_.With({"unified"}).Set(0);
  keyspace_safe_points_.With({"unified"}).Set(0);
}

template <class Result>
Callback<Result> GcWorker::Then(void (GcWorker::*step)(Result)) {
  return [this, step](Result result) {
    deps_.strand->Post(
        [this, step, result = std::move(result)]() mutable { (this->*step)(std::move(result)); });
  };
}

size_t GcWorker::Speedup() const {
  constexpr int64_t kMostDoublings = 4;
  return size_t{1} << std::min((deps_.clock->Now() - pass_began_) / kSpeedupInterval,
                               kMostDoublings);
}

void GcWorker::Pause(size_t bytes, void (GcWorker::*step)()) {
  constexpr Duration kLongestRest = std::chrono::seconds(1);
  const Duration took = deps_.clock->Now() - began_;
  Duration pause = Speedup() > 1 ? Duration(0) : std::min(took, kLongestRest);
  if (const uint64_t rate = settings_.max_write_bytes_per_sec; rate > 0) {
    pause = std::max(pause, Duration(static_cast<int64_t>(bytes * 1'000'000'000 / rate)) - took);
  }
  deps_.strand->PostAfter(pause, [this, step] { (this->*step)(); });
}

void GcWorker::Rest() {
  files_ = {};
  index_.reset();
  metrics_.visited_regions.Set(0);
  deps_.strand->PostAfter(settings_.poll_interval, [this] {
    deps_.storage->safe_points().Refresh(Then(&GcWorker::OnPolled));
  });
}

// Without an answer from PD, the safe points that are known still hold.
void GcWorker::OnPolled(absl::Status) {
  constexpr int kRetries = 3;
  std::shared_ptr<const SafePoints> points = deps_.storage->safe_points().current();
  const bool moved = points != points_;
  points_ = std::move(points);
  if (moved || deps_.clock->Now() >= next_count_) UpdateGauges();
  const bool starts_over =
      deps_.clock->Now() >= next_start_over_ && points_->In("", "").highest > 0;
  if (starts_over) {
    swept_.clear();
    next_start_over_ = deps_.clock->Now() + kStartOverInterval;
  }
  // The last pass left such a region to a leader that may not have finished it.
  const uint64_t gained = deps_.leaders_gained == nullptr ? 0 : deps_.leaders_gained->load();
  failed_ |= std::exchange(leaders_gained_, gained) != gained && points_->In("", "").highest > 0;
  const bool is_due = moved || starts_over;
  if (!is_due && (!failed_ || retries_ == 0)) return Rest();
  retries_ = is_due ? kRetries : retries_ - 1;
  failed_ = false;
  pass_began_ = deps_.clock->Now();
  if (const absl::Status listed = ListFiles(); !listed.ok()) {
    Fail(StorageError::Engine(listed));
    return Rest();
  }
  SummarizeOldFiles();
}

absl::Status GcWorker::ListFiles() {
  next_file_ = 0;
  if (deps_.files == nullptr) return absl::OkStatus();
  ASSIGN_OR_RETURN(all_in_files_, deps_.files->Flush());
  ASSIGN_OR_RETURN(files_, deps_.files->List());
  return absl::OkStatus();
}

void GcWorker::SummarizeOldFiles() {
  while (next_file_ < files_.size() && files_[next_file_].summary) ++next_file_;
  if (next_file_ == files_.size()) {
    index_.emplace(std::exchange(files_, {}));
    return deps_.regions->ListRegions(Then(&GcWorker::OnRegions));
  }
  began_ = deps_.clock->Now();
  const absl::Status status = deps_.files->Summarize(&files_[next_file_++]);
  if (!status.ok()) Fail(StorageError::Engine(status));
  Pause(0, &GcWorker::SummarizeOldFiles);
}

void GcWorker::OnRegions(std::vector<RegionId> regions) {
  std::map<uint64_t, Swept> still_here;
  for (const RegionId region : regions) still_here.insert(swept_.extract(region.value));
  swept_ = std::move(still_here);
  left_ = std::move(regions);
  NextRegion();
}

void GcWorker::NextRegion() {
  visit_ = {};
  if (left_.empty()) return Rest();
  deps_.regions->DescribeRegion(left_.back(), Then(&GcWorker::OnRegion));
  left_.pop_back();
  metrics_.visited_regions.Add(1);
}

void GcWorker::OnRegion(absl::StatusOr<RegionDetails> details) {
  using Verdict = VersionIndex::Search::Verdict;
  if (!details.ok()) return NextRegion();
  failed_ |= !details->leader;  // This store may win the election.
  if (!details->is_leader || !details->leader) return NextRegion();
  const metapb::Region& region = details->region_local_state.region();
  const std::string &start = region.start_key(), &end = region.end_key();
  visit_.header = {.region = RegionId(region.id()),
                   .peer = PeerId(details->leader->id()),
                   .store = StoreId(details->leader->store_id()),
                   .conf_ver = region.region_epoch().conf_ver(),
                   .version = region.region_epoch().version(),
                   .fill_cache = false};
  visit_.before = {start, end, std::make_shared<SafePoints>()};
  if (const auto known = swept_.find(region.id()); known != swept_.end()) {
    const Swept& swept = known->second;
    const bool covers =
        swept.start <= start && (swept.end.empty() || (!end.empty() && end <= swept.end));
    if (covers) visit_.before.points = swept.points;
  }
  const uint64_t from = visit_.before.points->In(start, end).lowest;
  const uint64_t to = points_->In(start, end).highest;
  if (from >= to || visit_.before.points == points_) return FinishRegion();
  visit_.header.passes_standby_fence = to <= deps_.storage->safe_points().standby_position();
  VersionIndex::Search search = index_->Plan(start, end, from, to);
  const bool clean = search.verdict == Verdict::kNothingDue && all_in_files_;
  if (clean || search.verdict == Verdict::kNotYetWorthIt) {
    metrics_.skipped_regions.Add();
    return clean ? FinishRegion() : NextRegion();
  }
  metrics_.searches.Add();
  visit_.began = deps_.clock->Now();
  visit_.skipped_files = std::make_shared<std::set<std::string>>(std::move(search.skipped));
  visit_.batch.resume = DataKey(start);
  Search();
}

void GcWorker::Search() {
  if (!visit_.batch.resume) {
    metrics_.search_seconds.Observe(deps_.clock->Now() - visit_.began);
    return FinishRegion();
  }
  visit_.header.begin = deps_.clock->Now();
  deps_.engine->AsyncRead(visit_.header, Then(&GcWorker::OnView));
}

void GcWorker::OnView(ReadResult granted) {
  if (granted.error) {
    Fail(std::move(granted.error));
    return NextRegion();
  }
  began_ = deps_.clock->Now();
  const std::string& from = *visit_.batch.resume;
  const auto all = [&] {
    return granted.view.NewIterator(engine::Cf::kWrite, StripDataPrefix(from), "",
                                    {.fill_cache = false});
  };
  const auto stored = all();
  const auto written =
      deps_.files == nullptr
          ? all()
          : deps_.files->NewIterator(
                {.lower = from, .upper = DataEndKey(visit_.before.end), .fill_cache = false},
                visit_.skipped_files);
  absl::StatusOr<GarbageBatch> batch =
      FindGarbage(written.get(), stored.get(), *visit_.before.points, *points_,
                  std::max<size_t>(settings_.batch_keys, 1) * Speedup());
  if (!batch.ok()) {
    Fail(StorageError::Engine(batch.status()));
    return NextRegion();
  }
  visit_.batch = *std::move(batch);
  metrics_.read_records.Add(visit_.batch.visits);
  Pause(0, visit_.batch.keys.empty() ? &GcWorker::Search : &GcWorker::Delete);
}

void GcWorker::Delete() {
  visit_.header.begin = began_ = deps_.clock->Now();
  visit_.header.disk_full_opt = kvrpcpb::AllowedOnAlmostFull;
  deps_.storage->Run(visit_.header, std::make_unique<Deletion>(visit_.batch, visit_.unfinished,
                                                               Then(&GcWorker::OnDeleted)));
}

void GcWorker::OnDeleted(Deleted deleted) {
  if (deleted.error) {
    Fail(deleted.error);
    return NextRegion();
  }
  metrics_.OnDeleted(deleted.command);
  visit_.unfinished = std::move(deleted.unfinished);
  Pause(deleted.command.size(), visit_.unfinished ? &GcWorker::Delete : &GcWorker::Search);
}

void GcWorker::FinishRegion() {
  visit_.before.points = points_;
  swept_[visit_.header.region.value] = std::move(visit_.before);
  NextRegion();
}

void GcWorker::Fail(const StorageError& error) {
  failed_ = true;
  metrics_.failures.Add();
  if (!error.is_region()) LOG_WARN(deps_.log, "garbage collection failed", {"error", error.text()});
}

void GcWorker::UpdateGauges() {
  next_count_ = deps_.clock->Now() + std::chrono::minutes(1);
  safe_point_gauge_.Set(static_cast<double>(points_->unified));
  if (deps_.files == nullptr) return;
  const absl::StatusOr<std::vector<engine::TableFile>> files = deps_.files->List();
  if (!files.ok()) return Fail(StorageError::Engine(files.status()));
  std::set<std::string> stale = std::exchange(counted_, {});
  auto waiting = VersionIndex(*files).CountWaiting(*points_);
  waiting.try_emplace(std::nullopt, 0);  // A store without garbage says so.
  uint64_t without_gc = 0;
  for (const auto& [keyspace, versions] : waiting) {
    const std::string label = keyspace ? std::to_string(*keyspace) : "unified";
    const uint64_t point = keyspace ? points_->by_keyspace.at(*keyspace) : points_->unified;
    waiting_versions_.With({label}).Set(static_cast<double>(versions));
    keyspace_safe_points_.With({label}).Set(static_cast<double>(PhysicalMs(point)) / 1000);
    stale.erase(label);
    counted_.insert(label);
    if (point == 0) without_gc += versions;
  }
  versions_without_gc_ = without_gc;
  for (const std::string& label : stale) {
    waiting_versions_.Remove({label});
    keyspace_safe_points_.Remove({label});
  }
}

}  // namespace tikv::server
