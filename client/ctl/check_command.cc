#include "client/ctl/check_command.h"

#include <algorithm>
#include <map>
#include <nlohmann/json.hpp>

#include "lib/base/bytes.h"
#include "lib/base/mutex.h"
#include "lib/base/status.h"
#include "lib/env/posix/file_system.h"
#include "lib/env/posix/threads.h"
#include "lib/rpc/typed.h"
#include "proto/extensions.pb.h"

namespace tikv::client {
namespace {

using nlohmann::json;
using replicapb::ReplicaChecksum;

constexpr size_t kMostThreads = 256;

uint64_t LeaderStoreOf(const json& region) {
  return NumberAt(MemberOf(region, "leader"), "store_id");
}

// 0 if the store has no replica.
uint64_t PeerIdOn(const json& region, uint64_t store) {
  for (const json& peer : MemberOf(region, "peers")) {
    if (NumberAt(peer, "store_id") == store) return NumberAt(peer, "id");
  }
  return 0;
}

std::vector<uint64_t> StoresWith(ReplicaChecksum::Verdict verdict,
                                 const replicapb::CheckResponse& check) {
  std::vector<uint64_t> stores;
  for (const ReplicaChecksum& replica : check.replicas()) {
    if (replica.verdict() == verdict) stores.push_back(replica.store_id());
  }
  return stores;
}

// Walks the key space rather than a list of regions, so that splits and merges leave no gap.
class Checker {
 public:
  Checker(const PdApi& pd, rpc::ChannelPool* channels, const CheckCommand& command,
          absl::FunctionRef<void(std::string_view)> progress)
      : pd_(pd), channels_(*channels), command_(command), progress_(progress) {}

  absl::Status CheckOne(uint64_t id) {
    RETURN_IF_ERROR(RegionById(id).status());
    return Record(id, CheckById(id));
  }

  absl::Status CheckAll() {
    ASSIGN_OR_RETURN(const json total, pd_.Read("/pd/api/v1/regions/count"));
    ASSIGN_OR_RETURN(const json stores, pd_.Read("/pd/api/v1/stores"));
    ASSIGN_OR_RETURN(const json cluster, pd_.Read("/pd/api/v1/cluster"));
    total_ = NumberAt(total, "count");
    cluster_id_ = NumberAt(cluster, "id");
    // Long enough for the stores to end at about the same time.
    const uint64_t page = std::clamp<uint64_t>(32 * NumberAt(stores, "count"), 32, 4096);
    ASSIGN_OR_RETURN(std::string key, LoadCheckpoint());
    do {
      RETURN_IF_ERROR(SaveCheckpoint(key));
      ASSIGN_OR_RETURN(key, CheckPage(key, page));
    } while (!key.empty());
    return command_.checkpoint.empty() ? absl::OkStatus() : files_.Remove(command_.checkpoint);
  }

  RawOutput Report() {
    std::stable_sort(problems_.begin(), problems_.end(), [](const json& a, const json& b) {
      return NumberAt(a, "region") < NumberAt(b, "region");
    });
    const bool ok =
        std::ranges::all_of(problems_, [](const json& p) { return p.contains("repaired"); });
    if (command_.json)
      return {.text = Indented({{"ok", ok}, {"regions", checked_}, {"problems", problems_}}),
              .done = ok};
    std::string text;
    for (const json& p : problems_) {
      text +=
          fmt::format("Region {}{}: {}{}\n", CellOf(MemberOf(p, "region")),
                      p.contains("store") ? ", store " + CellOf(p["store"]) : "",
                      CellOf(MemberOf(p, "problem")), p.contains("repaired") ? " (repaired)" : "");
    }
    return {.text = text + fmt::format("Regions checked: {}. {}\n", checked_,
                                       ok ? "All replicas are equal."
                                          : "Not all replicas are known to be equal."),
            .done = ok};
  }

 private:
  using Check = absl::StatusOr<replicapb::CheckResponse>;

  // Returns where to go on.
  absl::StatusOr<std::string> LoadCheckpoint() {
    const std::string& path = command_.checkpoint;
    if (path.empty() || !files_.Exists(path)) return "";
    ASSIGN_OR_RETURN(const std::string text, ReadFile(&files_, path));
    const json saved = json::parse(text, nullptr, /*allow_exceptions=*/false);
    const std::optional<std::string> key = Unhex(TextAt(saved, "next_key"));
    if (!key || !MemberOf(saved, "next_key").is_string() ||
        !MemberOf(saved, "problems").is_array()) {
      return InvalidArgument("{} exists, and is not a checkpoint of this command", path);
    }
    if (NumberAt(saved, "cluster_id") != cluster_id_) {
      return InvalidArgument("{} is a checkpoint of another cluster", path);
    }
    checked_ = NumberAt(saved, "regions");
    problems_ = MemberOf(saved, "problems");
    progress_(fmt::format("resuming after {} regions", checked_));
    return *key;
  }

  absl::Status SaveCheckpoint(const std::string& key) {
    if (command_.checkpoint.empty()) return absl::OkStatus();
    return WriteFileAtomic(&files_, command_.checkpoint,
                           Indented({{"cluster_id", cluster_id_},
                                     {"next_key", Hex(key)},
                                     {"regions", checked_},
                                     {"problems", problems_}}));
  }

  // Checks about `count` regions from `key` on, and returns where to go on.
  absl::StatusOr<std::string> CheckPage(std::string key, uint64_t count) {
    json page;
    RETURN_IF_ERROR(RetryWhileUnavailable(&PosixThreads(), pd_.timeout, [&]() -> absl::Status {
      ASSIGN_OR_RETURN(page, RegionsFrom(key, count));
      return absl::OkStatus();
    }));
    std::map<uint64_t, std::vector<std::pair<std::string, std::string>>> by_leader;
    for (const json& region : page) {
      std::optional<std::string> end = Unhex(TextAt(region, "end_key"));
      if (!end || (!end->empty() && *end <= key)) return Internal("PD lists regions out of order");
      by_leader[LeaderStoreOf(region)].emplace_back(key, *end);
      key = *std::move(end);
    }
    const auto check_store = [&](size_t i) -> absl::Status {
      for (const auto& [start, end] :
           std::next(by_leader.begin(), static_cast<ptrdiff_t>(i))->second) {
        RETURN_IF_ERROR(CheckRange(start, end));
      }
      return absl::OkStatus();
    };
    RETURN_IF_ERROR(PosixThreads().ParallelFor(by_leader.size(), kMostThreads, check_store));
    return key;
  }

  absl::Status CheckRange(std::string key, const std::string& end) {
    do {
      ShowProgress();
      ASSIGN_OR_RETURN(key, CheckAt(key));
    } while (!key.empty() && (end.empty() || key < end));
    return absl::OkStatus();
  }

  void ShowProgress() {
    const MutexLock lock(&mutex_);
    const auto now = std::chrono::steady_clock::now();
    if (now < next_report_) return;
    next_report_ = now + std::chrono::seconds(2);
    progress_(
        fmt::format("{} of {} regions checked, {} problems", checked_, total_, problems_.size()));
  }

  void AddProblem(json problem) {
    const MutexLock lock(&mutex_);
    problems_.push_back(std::move(problem));
  }

  absl::StatusOr<json> RegionsFrom(const std::string& key, uint64_t count) const {
    ASSIGN_OR_RETURN(const json found,
                     pd_.Read(fmt::format("/pd/api/v1/regions/key?format=hex&limit={}&key={}",
                                          count, Hex(key))));
    if (MemberOf(found, "regions").empty()) {
      return Unavailable("PD knows no region at key {}", Hex(key));
    }
    return MemberOf(found, "regions");
  }

  absl::StatusOr<json> RegionById(uint64_t id) const {
    ASSIGN_OR_RETURN(json region, pd_.Read(fmt::format("/pd/api/v1/region/id/{}", id)));
    if (NumberAt(region, "id") == 0) return NotFound("there is no region {}", id);
    return region;
  }

  Check AskLeader(const json& region) const {
    if (LeaderStoreOf(region) == 0) return Unavailable("it has no leader");
    ASSIGN_OR_RETURN(const json store,
                     pd_.Read(fmt::format("/pd/api/v1/store/{}", LeaderStoreOf(region))));
    replicapb::CheckRequest request;
    request.set_region_id(NumberAt(region, "id"));
    Check check = rpc::CallUnaryAndWait<replicapb::CheckResponse>(
        *channels_.Get(CellOf(MemberOf(MemberOf(store, "store"), "address"))),
        "/replicapb.Replicas/Check", request, {.timeout = std::chrono::minutes(5)});
    if (!absl::IsUnimplemented(check.status())) return check;
    return FailedPrecondition("store {} is too old to compare replicas: upgrade it",
                              LeaderStoreOf(region));
  }

  Check CheckById(uint64_t id) const {
    Check check;
    RETURN_IF_ERROR(RetryWhileUnavailable(&PosixThreads(), pd_.timeout, [&]() -> absl::Status {
      ASSIGN_OR_RETURN(const json region, RegionById(id));
      return (check = AskLeader(region)).status();
    }));
    return check;
  }

  // Returns where to go on.
  absl::StatusOr<std::string> CheckAt(const std::string& key) {
    json region;
    Check check;
    const absl::Status status =
        RetryWhileUnavailable(&PosixThreads(), pd_.timeout, [&]() -> absl::Status {
          ASSIGN_OR_RETURN(const json found, RegionsFrom(key, 1));
          region = found.front();
          RETURN_IF_ERROR((check = AskLeader(region)).status());
          const bool covers =
              check->start_key() <= key && (check->end_key().empty() || key < check->end_key());
          return covers ? absl::OkStatus() : Unavailable("its range keeps changing");
        });
    const std::optional<std::string> end =
        status.ok() ? check->end_key() : Unhex(CellOf(MemberOf(region, "end_key")));
    if (!end) return Annotate(status, fmt::format("cannot find the region at key {}", Hex(key)));
    RETURN_IF_ERROR(Record(NumberAt(region, "id"), status.ok() ? check : status));
    return *end;
  }

  absl::Status Record(uint64_t id, const Check& check) {
    if (absl::IsFailedPrecondition(check.status())) return check.status();  // It holds for all.
    if (!check.ok()) {
      AddProblem(
          {{"region", id}, {"problem", fmt::format("not checked: {}", Message(check.status()))}});
      return absl::OkStatus();
    }
    {
      const MutexLock lock(&mutex_);
      ++checked_;
    }
    for (const ReplicaChecksum& replica : check->replicas()) {
      if (replica.verdict() == ReplicaChecksum::EQUAL) continue;
      const bool silent = replica.verdict() == ReplicaChecksum::NO_ANSWER;
      std::string text = silent ? "the replica did not answer"
                         : replica.verdict() == ReplicaChecksum::UNREADABLE
                             ? "the replica is unreadable"
                             : "the replica differs";
      json problem = {{"region", id}, {"store", replica.store_id()}};
      if (command_.repair && !silent) {
        const absl::Status repair = Repair(id, replica.store_id(), *check);
        if (repair.ok()) problem["repaired"] = true;
        if (!repair.ok()) text += fmt::format("; the repair failed: {}", Message(repair));
      }
      problem["problem"] = text;
      AddProblem(std::move(problem));
    }
    return absl::OkStatus();
  }

  // PD replaces the removed replica by a snapshot.  That may come from any other replica, so all
  // others must be good.
  absl::Status Repair(uint64_t id, uint64_t store, const replicapb::CheckResponse& check) {
    const std::vector<uint64_t> good = StoresWith(ReplicaChecksum::EQUAL, check);
    if (good.size() < 2 || std::ssize(good) + 1 != check.replicas_size()) {
      return FailedPrecondition("all other replicas, and at least two, must be equal");
    }
    progress_(fmt::format("replacing the replica of region {} on store {}", id, store));
    RETURN_IF_ERROR(RemoveReplica(id, store, check));
    return RetryWhileUnavailable(
        &PosixThreads(), std::chrono::seconds(command_.wait_seconds), [&]() -> absl::Status {
          ASSIGN_OR_RETURN(const json region, RegionById(id));
          if (std::ssize(MemberOf(region, "peers")) < check.replicas_size() ||
              !MemberOf(region, "pending_peers").empty()) {
            return Unavailable("the replica is removed, but PD has not replaced it yet");
          }
          ASSIGN_OR_RETURN(const replicapb::CheckResponse again, AskLeader(region));
          if (!StoresWith(ReplicaChecksum::NO_ANSWER, again).empty())
            return Unavailable("a replica does not answer");
          const bool equal =
              std::ssize(StoresWith(ReplicaChecksum::EQUAL, again)) == again.replicas_size();
          return equal ? absl::OkStatus() : DataLoss("the replicas still differ");
        });
  }

  absl::Status RemoveReplica(uint64_t id, uint64_t store, const replicapb::CheckResponse& check) {
    uint64_t bad_peer = 0;
    return RetryWhileUnavailable(
        &PosixThreads(), std::chrono::seconds(command_.wait_seconds), [&]() -> absl::Status {
          ASSIGN_OR_RETURN(const json region, RegionById(id));
          if (Unhex(CellOf(MemberOf(region, "start_key"))) != check.start_key()) {
            return Aborted("the region was split or merged meanwhile; check all regions again");
          }
          if (bad_peer == 0) bad_peer = PeerIdOn(region, store);
          if (bad_peer == 0 || PeerIdOn(region, store) != bad_peer) return absl::OkStatus();
          // PD moves the leader away first, and refuses this while the last such operator runs.
          const auto order =
              pd_.Call("POST", "/pd/api/v1/operators",
                       {{"name", "remove-peer"}, {"region_id", id}, {"store_id", store}});
          return Unavailable("PD has not removed the replica. {}", Message(order.status()));
        });
  }

  const PdApi& pd_;
  rpc::ChannelPool& channels_;
  const CheckCommand& command_;
  const absl::FunctionRef<void(std::string_view)> progress_;
  PosixFileSystem files_;
  uint64_t total_ = 0, cluster_id_ = 0;
  Mutex mutex_;  // Guards the rest while a page is being checked.
  std::chrono::steady_clock::time_point next_report_;
  uint64_t checked_ = 0;
  json problems_ = json::array();
};

}  // namespace

absl::StatusOr<RawOutput> RunCheck(const PdApi& pd, rpc::ChannelPool* channels,
                                   const CheckCommand& command,
                                   absl::FunctionRef<void(std::string_view)> progress) {
  Checker checker(pd, channels, command, progress);
  RETURN_IF_ERROR(command.region == 0 ? checker.CheckAll() : checker.CheckOne(command.region));
  return checker.Report();
}

}  // namespace tikv::client
