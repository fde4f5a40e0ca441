#include "e2e/sim/world/watching.h"

#include <fmt/core.h>

#include <algorithm>
#include <set>

#include "client/watch/async_watch.h"
#include "client/watch/driver_cluster.h"
#include "e2e/sim/world/importing.h"
#include "lib/base/status.h"
#include "lib/rpc/sim/channels.h"
#include "lib/sim/file_system.h"
#include "pd/tso/allocator.h"
#include "server/importer/range_change_log.h"

namespace tikv::sim {
namespace {

using client::WatchEvent;
using client::WatchRow;

// How far ahead of its beginning the record of an unfinished import ends, as a timestamp.
constexpr uint64_t kImportBound = uint64_t{server::RangeChangeLog::kBound.count()}
                                  << protocol::kLogicalBits;

std::string DescribeRow(const WatchRow& row) {
  return fmt::format("{} = {:.20} (was {:.20}) of transaction {} at {}", row.key,
                     row.value.value_or("nothing"), row.old_value, row.start_ts, row.commit_ts);
}

bool InCommitOrder(const WatchRow& a, const WatchRow& b) {
  return std::tie(a.commit_ts, a.start_ts, a.key) < std::tie(b.commit_ts, b.start_ts, b.key);
}

client::TxnClientOptions WatcherOptionsFor(Cluster* cluster) {
  client::TxnClientOptions options;
  for (const auto& pd : cluster->pds()) options.pd_endpoints.push_back(pd->name() + ":2379");
  return options;
}

}  // namespace

class Watching::Program {
 public:
  Program(Cluster* cluster, Violate violate)
      : cluster_(*cluster),
        mvcc_(cluster->txn_ledger().mvcc()),
        violate_(std::move(violate)),
        random_(cluster->plan().seed, "watcher"),
        machine_(cluster->AddBystander("watcher")),
        channels_(rpc::SimProcess(&cluster->network(), &machine_)),
        driver_(WatcherOptionsFor(cluster), {}, {&channels_}, strand_.get(), machine_.clock(),
                Random(cluster->plan().seed, "watcher/driver")) {
    files_.CreateDirs("/tmp").IgnoreError();
    holds_gc_ = random_.OneIn(2);
    mvcc_.on_import = [this](const std::string& key) { OnImported(key); };
    strand_->Post([this] { Connect(); });
  }
  ~Program() {
    mvcc_.on_import = [](const std::string&) {};
    machine_.Kill();
    watch_.reset();
    driver_.Close();
  }

  void StopImports() {
    imports_ = false;
    if (importing_) importing_->Stop();
  }

  std::string FindLag() {
    if (importing_ && !importing_->stopped()) return "an import does not end";
    const bool behind = position_ < cluster_.txn_ledger().acknowledged();
    if (!behind && unreported_.empty()) return "";
    const std::string obstacle = watch_ ? watch_->Obstacle() : "";
    if (PdHost* leader = cluster_.pd_leader();
        leader != nullptr && obstacle.starts_with("an import")) {
      leader->node.member().tso().Reset(cluster_.pd_audit().last_timestamp() + kImportBound,
                                        INT32_MAX, [](const absl::Status&) {});
    }
    return behind ? fmt::format("the watch stays at {}: {}", position_, obstacle)
                  : fmt::format("the import of {} is never reported", *unreported_.begin());
  }

  void CheckPast() {
    for (const Stretch& past : past_) {
      if (Expected(past.options, past.from, past.to).size() == past.rows) continue;
      Fail(
          fmt::format("a row was committed at or below position {} after that was given", past.to));
    }
  }

 private:
  // What was delivered between two positions.
  struct Stretch {
    client::WatchOptions options;
    uint64_t from, to;
    size_t rows;
  };

  void Fail(const std::string& what) { violate_("I49", what); }

  client::WatchContext Context(const client::WatchTuning& tuning) {
    return {strand_.get(), machine_.clock(), &channels_, &*ports_, driver_.context()->codec,
            &files_,       &random_,         tuning};
  }

  void Connect() {
    driver_.Connect([this](const absl::Status& status) {
      if (!status.ok()) return strand_->Post([this] { Connect(); });
      ports_.emplace(&driver_);
      if (imports_) importing_.emplace(&cluster_, Context({}));
      Restart();
    });
  }

  void Restart() {
    watch_.reset();
    unconfirmed_.clear();
    options_ = {
        .from = position_,
        .mode = random_.OneIn(3) ? client::WatchMode::kImmediate : client::WatchMode::kOrdered,
        .old_values = random_.OneIn(2),
        .gc_hold = holds_gc_ ? "sim" : "",
        .gc_hold_ttl = std::chrono::seconds(10),
        .memory_bytes = random_.OneIn(2) ? uint64_t{64} << 10 : uint64_t{64} << 20};
    // Without a hold it also starts over from the past, where GC may have been.
    if (!holds_gc_ && !past_.empty() && random_.OneIn(3)) {
      options_.from = position_ = past_[random_.Uniform(past_.size())].from;
    }
    const client::WatchTuning tuning{.regions_per_scan = static_cast<int>(random_.Between(1, 20)),
                                     .batch_bytes = random_.OneIn(2) ? size_t{256} : 1 << 20};
    watch_.emplace(Context(tuning), options_);
    restart_at_ = machine_.clock()->Now() + std::chrono::seconds(random_.Between(1, 30));
    watch_->Start([this](const absl::Status& status) { status.ok() ? Read() : Retry(status); });
  }

  void Retry(const absl::Status& status) {
    if (client::ErrorOf(status) == client::TxnError::kTooOld) {
      cluster_.Count("watches below the safe point");
      position_ = 0;
      unreported_.clear();
    }
    strand_->PostAfter(std::chrono::milliseconds(200), [this] { Restart(); });
  }

  void Read() {
    watch_->Next([this](client::AsyncWatch::Events events) {
      if (!events.ok()) {
        if (client::ErrorOf(events.status()) == client::TxnError::kTooOld) {
          return Retry(events.status());
        }
        return Fail(fmt::format("the watch has ended: {}", Message(events.status())));
      }
      for (WatchEvent& event : *events) Take(std::move(event));
      if (machine_.clock()->Now() > restart_at_) return strand_->Post([this] { Restart(); });
      const auto pause = std::chrono::milliseconds(random_.OneIn(50) ? random_.Uniform(3'000) : 0);
      strand_->PostAfter(pause, [this] { Read(); });
    });
  }

  // A jump of PD's clock can end an import's record before its keys have changed.
  void OnImported(const std::string& key) {
    const uint64_t took = cluster_.pd_audit().last_timestamp() - importing_->TimesOf(key).begin_ts;
    if (position_ != 0 && took < kImportBound) unreported_.insert(key);
  }

  void Take(WatchEvent event) {
    if (event.kind == WatchEvent::Kind::kProgress) return Confirm(event.timestamp);
    if (event.kind == WatchEvent::Kind::kRangeImported) {
      const size_t reported = std::erase_if(unreported_, [&event](const std::string& key) {
        return event.start <= key && RangeSet::Before(key, event.end);
      });
      cluster_.Count("watched imported keys", reported);
    }
    for (WatchRow& row : event.rows) {
      if (row.commit_ts <= position_) Fail("a row follows its position: " + DescribeRow(row));
      // A catch-up may or may not find an imported row.
      if (IsLedgered(row.key)) unconfirmed_.push_back(std::move(row));
    }
  }

  void Confirm(uint64_t position) {
    if (position < position_) return Fail(fmt::format("the position falls to {}", position));
    for (const std::string& key : unreported_) {
      if (position < importing_->TimesOf(key).acknowledged_ts) continue;
      return Fail(
          fmt::format("position {} passes the import of {} without an event", position, key));
    }
    std::vector<WatchRow> rows = std::exchange(unconfirmed_, {});
    if (options_.mode == client::WatchMode::kImmediate) {
      std::ranges::sort(rows, InCommitOrder);
      rows.erase(std::unique(rows.begin(), rows.end()), rows.end());
      while (!rows.empty() && rows.back().commit_ts > position) {
        unconfirmed_.push_back(std::move(rows.back()));
        rows.pop_back();
      }
    }
    // A watch from the present tells where it began only by its first position.
    if (const uint64_t from = std::exchange(position_, position); from != 0) {
      const std::vector<WatchRow> expected = Expected(options_, from, position);
      if (const auto [is, wanted] = std::ranges::mismatch(rows, expected);
          is != rows.end() || wanted != expected.end()) {
        return Fail(fmt::format("up to position {} the watch gives {}, not {}", position,
                                is == rows.end() ? "no more" : DescribeRow(*is),
                                wanted == expected.end() ? "no more" : DescribeRow(*wanted)));
      }
      past_.push_back({options_, from, position, rows.size()});
      cluster_.Count("watched rows", rows.size());
    }
  }

  std::vector<WatchRow> Expected(const client::WatchOptions& options, uint64_t from,
                                 uint64_t to) const {
    std::vector<WatchRow> rows;
    mvcc_.ForEachChange(from, to, [&](const std::string& key, uint64_t ts, const KeyVersion& v) {
      rows.push_back(
          {.key = key,
           .value = v.type == server::RecordType::kPut ? std::optional(v.value) : std::nullopt,
           .old_value = options.old_values ? mvcc_.ValueAt(key, ts - 1).value_or("") : "",
           .start_ts = v.start_ts,
           .commit_ts = ts});
    });
    std::ranges::sort(rows, InCommitOrder);
    return rows;
  }

  Cluster& cluster_;
  MvccLedger& mvcc_;
  const Violate violate_;
  Random random_;
  Machine& machine_;
  const std::unique_ptr<Executor> strand_ = machine_.NewStrand("client-txn");
  SimFileSystem files_{Random(0, "watcher/files")};
  rpc::SimChannelPool channels_;
  client::TxnDriver driver_;
  std::optional<client::DriverCluster> ports_;
  bool holds_gc_ = false;

  bool imports_ = cluster_.plan().options.imports;
  std::optional<Importing> importing_;
  std::set<std::string> unreported_;  // Imported keys that no event has covered since they changed.

  client::WatchOptions options_;
  std::optional<client::AsyncWatch> watch_;
  MonotonicTime restart_at_;
  uint64_t position_ = 0;
  std::vector<WatchRow> unconfirmed_;  // Delivered, and not covered by a position yet.
  std::vector<Stretch> past_;
};

Watching::Watching(Cluster* cluster, Violate violate)
    : cluster_(*cluster), violate_(std::move(violate)) {}
Watching::~Watching() = default;

void Watching::Begin() {
  if (cluster_.plan().options.watch) program_ = std::make_unique<Program>(&cluster_, violate_);
}

void Watching::StopImports() {
  if (program_ != nullptr) program_->StopImports();
}

std::string Watching::FindLag() { return program_ != nullptr ? program_->FindLag() : ""; }

void Watching::End() {
  if (program_ != nullptr) program_->CheckPast();
  program_ = nullptr;
}

}  // namespace tikv::sim
