#include "operator/kubectl/view.h"

#include <fmt/core.h>

#include <algorithm>

namespace tikv_operator::kubectl {
namespace {

using Rows = std::vector<std::vector<std::string>>;

constexpr size_t kEvents = 8;

// Columns as wide as their widest cell.
std::string Table(const Rows& rows) {
  std::vector<size_t> widths(rows.front().size());
  for (const auto& row : rows) {
    for (size_t i = 0; i < row.size(); ++i) widths[i] = std::max(widths[i], row[i].size());
  }
  std::string out;
  for (const auto& row : rows) {
    std::string line;
    for (size_t i = 0; i < row.size(); ++i) line += fmt::format("{:<{}}  ", row[i], widths[i]);
    line.resize(line.find_last_not_of(' ') + 1);
    out += line + "\n";
  }
  return out;
}

// "3m", as kubectl shows ages.
std::string Age(absl::Duration d) {
  const int64_t seconds = std::max<int64_t>(0, absl::ToInt64Seconds(d));
  if (seconds < 120) return fmt::format("{}s", seconds);
  if (seconds < 7200) return fmt::format("{}m", seconds / 60);
  return seconds < 48 * 3600 ? fmt::format("{}h", seconds / 3600)
                             : fmt::format("{}d", seconds / 86400);
}

std::string NodeOf(const View& view, const std::string& instance) {
  const api::Pod* pod = api::FindByName(view.pods, instance);
  return pod == nullptr || pod->node.empty() ? "-" : pod->node;
}

// Why an instance is not as it should be, or what happens to it.
std::string NoteOn(const View& view, const std::string& instance,
                   const std::vector<api::Condition>& conditions) {
  const api::Pod* pod = api::FindByName(view.pods, instance);
  if (pod == nullptr) return "no pod";
  if (!pod->trouble.empty()) return pod->trouble;
  const api::Condition* ready = api::FindCondition(conditions, "Ready");
  if (ready == nullptr || ready->status == "True") return "";
  return ready->message.empty() ? ready->reason : ready->message;
}

std::string NoteOn(const View& view, const api::TikvStore& store) {
  if (store.status.removal) {
    const api::Removal& removal = *store.status.removal;
    std::string note = fmt::format("leaving, {} % of its data moved", removal.percent);
    if (removal.left_seconds > 0) {
      note += fmt::format(", {} left", Age(absl::Seconds(removal.left_seconds)));
    }
    return note;
  }
  if (store.spec.offline) return "to be removed: " + store.spec.offline_reason;
  if (store.status.drain) return "leaders are kept off it";
  return NoteOn(view, store.meta.name, store.status.conditions);
}

std::string Members(const View& view) {
  Rows rows = {{"PD", "STATE", "ROLE", "NODE", "NOTE"}};
  for (const api::PDMember& member : view.members) {
    rows.push_back({member.meta.name, member.status.state,
                    member.status.leader ? "leader" : "follower", NodeOf(view, member.meta.name),
                    NoteOn(view, member.meta.name, member.status.conditions)});
  }
  return Table(rows);
}

std::string TidbServers(const View& view) {
  const api::ClusterStatus& status = view.cluster.status;
  if (!status.tidb) return "";
  return fmt::format("\nTiDB {}, address {}\n", status.tidb->shown, status.tidb_address);
}

std::string StandbyLine(const View& view) {
  const api::StandbyStatus& status = view.cluster.status.standby;
  if (!api::IsStandby(view.cluster) || status.phase.empty()) return "";
  if (!status.lag_seconds) return fmt::format("standby: {}\n", status.phase);
  return fmt::format("standby: {}, {} behind, at {}\n", status.phase,
                     Age(absl::Seconds(*status.lag_seconds)), api::FormatTime(status.time));
}

std::string Events(const View& view, absl::Time now) {
  if (view.events.empty()) return "";
  std::vector<View::Event> sorted = view.events;
  std::sort(sorted.begin(), sorted.end(),
            [](const View::Event& a, const View::Event& b) { return a.last > b.last; });
  if (sorted.size() > kEvents) sorted.resize(kEvents);
  Rows rows = {{"AGE", "TYPE", "ABOUT", "REASON", "MESSAGE"}};
  for (const View::Event& event : sorted) {
    const std::string times = event.count > 1 ? fmt::format(" (x{})", event.count) : "";
    rows.push_back(
        {Age(now - event.last) + times, event.type, event.about, event.reason, event.message});
  }
  return "\n" + Table(rows);
}

// The conditions that have something to say.
std::string Conditions(const View& view) {
  std::string out;
  for (const api::Condition& condition : view.cluster.status.conditions) {
    const bool good_when_true = condition.type == "Ready" || condition.type == "Available" ||
                                condition.type == "PlacementMet";
    if ((condition.status == "True") == good_when_true) continue;
    out += fmt::format("{}{}: {}{}{}\n", good_when_true ? "not " : "", condition.type,
                       condition.reason, condition.message.empty() ? "" : ", ", condition.message);
  }
  return out;
}

std::string CurrentStep(const View& view, absl::Time now) {
  if (!view.cluster.status.current_step) return "";
  const api::CurrentStep& step = *view.cluster.status.current_step;
  const std::string limit = step.deadline == api::kNever
                                ? ""
                                : fmt::format(", at most {} left", Age(step.deadline - now));
  return fmt::format("now: {} {}, waiting for: {} (started {} ago{})\n", step.name, step.target,
                     step.waiting, Age(now - step.since), limit);
}

}  // namespace

std::string FormatStores(const View& view) {
  Rows rows = {{"STORE", "ID", "STATE", "LEADERS", "REGIONS", "NODE", "NOTE"}};
  for (const api::TikvStore& store : view.stores) {
    const api::StoreStatus& status = store.status;
    rows.push_back({store.meta.name, status.id, status.state, std::to_string(status.leaders),
                    std::to_string(status.regions), NodeOf(view, store.meta.name),
                    NoteOn(view, store)});
  }
  return Table(rows);
}

std::string Format(const View& view, absl::Time now) {
  const api::ClusterStatus& status = view.cluster.status;
  const api::Condition* ready = api::FindCondition(status.conditions, "Ready");
  const bool is_ready = ready != nullptr && ready->status == "True";
  return fmt::format("{}/{}: {}, version {}, PD {}, stores {}, PD address {}\n",
                     view.cluster.meta.ns, view.cluster.meta.name, is_ready ? "ready" : "not ready",
                     status.version.empty() ? "(none yet)" : status.version, status.pd.shown,
                     status.stores.shown, status.pd_address) +
         (view.cluster.spec.paused ? "It is paused; `kubectl tikv resume` ends that.\n" : "") +
         StandbyLine(view) + CurrentStep(view, now) + Conditions(view) + "\n" + Members(view) +
         "\n" + FormatStores(view) + TidbServers(view) + Events(view, now);
}

}  // namespace tikv_operator::kubectl
