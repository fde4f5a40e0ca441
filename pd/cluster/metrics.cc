#include "pd/cluster/metrics.h"

#include <fmt/core.h>

#include "pd/schedule/operator.h"
#include "pd/schedule/scatter.h"

namespace tikv::pd {
namespace {

using metrics::ExponentialBounds;

const std::vector<double> kOperatorSeconds = {
    0.5, 1, 2, 4, 8, 16, 20, 40, 60, 90, 120, 180, 240, 300, 480, 600, 720, 900, 1200, 1800, 3600};

// As the original names the kinds of steps.
std::string_view StepName(const Step& step) {
  struct Names {
    std::string_view operator()(const TransferLeader&) { return "TransferLeader"; }
    std::string_view operator()(const AddLearner&) { return "AddLearner"; }
    std::string_view operator()(const PromoteLearner&) { return "PromoteLearner"; }
    std::string_view operator()(const DemoteVoter&) { return "DemoteVoter"; }
    std::string_view operator()(const RemovePeer&) { return "RemovePeer"; }
    std::string_view operator()(const EnterJoint&) { return "ChangePeerV2Enter"; }
    std::string_view operator()(const LeaveJoint&) { return "ChangePeerV2Leave"; }
    std::string_view operator()(const SplitRegion&) { return "SplitRegion"; }
    std::string_view operator()(const MergeRegion&) { return "MergeRegion"; }
  };
  return std::visit(Names(), step);
}

// An obstacle of filter.h as the original names its filters.
std::string_view FilterName(std::string_view obstacle) {
  constexpr std::pair<std::string_view, std::string_view> kNames[] = {
      {"removing", "store-state-offline-filter"},
      {"down", "store-state-down-filter"},
      {"pause-leader", "store-state-pause-leader-filter"},
      {"slow-store", "store-state-slow-filter"},
      {"stopping", "store-state-stopping-filter"},
      {"disconnected", "store-state-disconnect-filter"},
      {"busy", "store-state-busy-filter"},
      {"reject-leader", "store-state-reject-leader-filter"},
      {"too-many-snapshot", "store-state-too-many-snapshots-filter"},
      {"too-many-pending-peer", "store-state-too-many-pending-peers-filter"},
      {"special-use", "special-use-filter"},
      {"low-space", "storage-threshold-filter"},
  };
  for (const auto& [ours, name] : kNames) {
    if (ours == obstacle) return name;
  }
  return obstacle;
}

metrics::Counter& RegionEvents(metrics::Registry* registry, std::string_view event) {
  return registry->AddCounter("pd_cluster_region_event", "Changes caused by region heartbeats.",
                              {"event", event});
}

}  // namespace

metrics::ConcurrencyFamily ApiConcurrency(metrics::Registry* registry, std::string_view kind) {
  return {registry,
          "pd_server_api_concurrency",
          "Peak number of concurrent calls since the last scrape.",
          {{"kind", std::string(kind)}},
          "api"};
}

ClusterMetrics::ClusterMetrics(metrics::Registry* registry)
    : stages(registry),
      heartbeats_(registry->AddCounterFamily("pd_scheduler_region_heartbeat",
                                             "Region heartbeats and their responses.",
                                             {"address", "store", "type", "status"})),
      messages_(registry->AddCounterFamily("pd_hbstream_region_message",
                                           "Messages to stores on their heartbeat streams.",
                                           {"address", "store", "type", "status"})),
      region_seconds_(
          registry->AddHistogramFamily("pd_scheduler_handle_region_heartbeat_duration_seconds",
                                       "Time to handle a region heartbeat, sampled one in eight.",
                                       {"address", "store"}, ExponentialBounds(0.0001, 2, 29))),
      store_seconds_(
          registry->AddHistogramFamily("pd_scheduler_handle_store_heartbeat_duration_seconds",
                                       "Time to handle a store heartbeat.", {"address", "store"},
                                       ExponentialBounds(0.0001, 2, 29))),
      scheduler_events_(registry->AddCounterFamily("pd_scheduler_event_count", "Scheduler events.",
                                                   {"type", "name"})),
      checker_events_(registry->AddCounterFamily("pd_checker_event_count", "Checker events.",
                                                 {"type", "name"})),
      patrol_(registry->AddGauge("pd_checker_patrol_regions_time",
                                 "Duration of the last patrol of all regions, in seconds.")),
      operators_(registry->AddCounterFamily("pd_schedule_operators_count", "Operators, by event.",
                                            {"type", "event"})),
      operator_seconds_(registry->AddHistogramFamily(
          "pd_schedule_finish_operators_duration_seconds", "Duration of successful operators.",
          {"type"}, kOperatorSeconds)),
      step_seconds_(registry->AddHistogramFamily(
          "pd_schedule_finish_operator_steps_duration_seconds",
          "Duration of successful operator steps.", {"type"}, kOperatorSeconds)),
      region_sizes_(registry->AddHistogramFamily(
          "pd_schedule_operator_region_size", "Size in MiB of the regions that operators act on.",
          {"type"}, ExponentialBounds(1, 2, 20))),
      limited_(registry->AddCounterFamily("pd_schedule_operator_exceeded_store_limit",
                                          "Operators that had to wait for a store's limit.",
                                          {"desc"})),
      directions_(registry->AddCounterFamily(
          "pd_scheduler_balance_direction",
          "Balancing moves of leaders and replicas, by source and target.",
          {"type", "store", "direction"})),
      regions_updated_(RegionEvents(registry, "update_cache")),
      regions_saved_(RegionEvents(registry, "update_kv")),
      scatters_(registry->AddCounterFamily("pd_schedule_scatter_operators_count",
                                           "Region scatter attempts.", {"type", "event"})),
      scattered_(registry->AddCounterFamily("pd_schedule_scatter_distribution",
                                            "Leaders placed by scattering, by store.",
                                            {"store", "is_leader", "engine"})),
      limits_(registry->AddCounterFamily("pd_schedule_operator_limit",
                                         "Scheduling attempts stopped by an operator limit.",
                                         {"type", "name"})),
      sources_(registry->AddCounterFamily("pd_schedule_source_filter",
                                          "Stores filtered out as the source of a move.",
                                          {"scope", "type", "source"})),
      targets_(registry->AddCounterFamily("pd_schedule_target_filter",
                                          "Stores filtered out as the target of a move.",
                                          {"scope", "type", "target"})),
      tolerances_(registry->AddGaugeFamily("pd_scheduler_tolerant_resource",
                                           "Tolerated size difference between stores, in MiB.",
                                           {"scheduler"})),
      hot_stores_(registry->AddCounterFamily(
          "pd_scheduler_hot_region", "Stores considered for hot region moves.", {"type", "store"})),
      hot_moves_(registry->AddCounterFamily("pd_scheduler_hot_region_direction",
                                            "Hot region moves, by store and direction.",
                                            {"type", "rw", "store", "direction", "dim"})) {}

ClusterMetrics::OfStore& ClusterMetrics::Of(const StoreInfo& store) {
  OfStore& of = of_store_[store.id().value];
  if (of.reports != nullptr && of.address == store.meta.address()) return of;
  of.address = store.meta.address();
  const std::string id = std::to_string(store.id().value);
  of.reports = &heartbeats_.With({of.address, id, "report", "ok"});
  of.refused = &heartbeats_.With({of.address, id, "report", "err"});
  of.bound = &heartbeats_.With({of.address, id, "report", "bind"});
  of.commands = &heartbeats_.With({of.address, id, "push", "ok"});
  of.messages = &messages_.With({of.address, id, "push", "ok"});
  of.region_heartbeat = &region_seconds_.With({of.address, id});
  of.store_heartbeat = &store_seconds_.With({of.address, id});
  return of;
}

void ClusterMetrics::OnEvent(const Operator& op, std::string_view event) {
  operators_.With({op.desc, event}).Add();
  if (event != "create") return;
  region_sizes_.With({op.desc}).Observe(static_cast<double>(op.region_size_mib));
  if (op.desc.starts_with("balance-")) CountDirections(op);
  if (op.desc == kScatterRegion) CountScattered(op);
}

void ClusterMetrics::CountDirections(const Operator& op) {
  for (const Step& step : op.steps) {
    if (const auto* move = std::get_if<TransferLeader>(&step)) {
      CountDirection(op, move->from, "out");
      CountDirection(op, move->to, "in");
    } else if (const auto* add = std::get_if<AddLearner>(&step)) {
      CountDirection(op, add->at.store, "in");
    } else if (const auto* remove = std::get_if<RemovePeer>(&step)) {
      CountDirection(op, remove->at.store, "out");
    }
  }
}

void ClusterMetrics::CountDirection(const Operator& op, StoreId store, std::string_view direction) {
  directions_.With({op.desc, std::to_string(store.value), direction}).Add();
}

void ClusterMetrics::OnStepDone(const Operator& op, size_t step, double seconds) {
  step_seconds_.With({StepName(op.steps[step])}).Observe(seconds);
}

void ClusterMetrics::OnDone(const Operator& op, double seconds) {
  operator_seconds_.With({op.desc}).Observe(seconds);
}

void ClusterMetrics::OnLimited(const Operator& op) { limited_.With({op.desc}).Add(); }

void ClusterMetrics::CountScattered(const Operator& op) {
  CountScatter("success", "");
  StoreId leader;  // Earlier transfers are only steps on the way.
  for (const Step& step : op.steps) {
    if (const auto* move = std::get_if<TransferLeader>(&step)) leader = move->to;
    if (const auto* add = std::get_if<AddLearner>(&step)) {
      scattered_.With({std::to_string(add->at.store.value), "false", "tikv"}).Add();
    }
  }
  if (leader) scattered_.With({std::to_string(leader.value), "true", "tikv"}).Add();
}

void ClusterMetrics::OnLimit(std::string_view scheduler, uint32_t kind) {
  limits_.With({scheduler, KindText(kind)}).Add();
}

void ClusterMetrics::OnObstacle(std::string_view scheduler, bool source, StoreId store,
                                std::string_view obstacle) {
  (source ? sources_ : targets_)
      .With({scheduler, FilterName(obstacle), std::to_string(store.value)})
      .Add();
}

void ClusterMetrics::OnTolerance(std::string_view scheduler, double mib) {
  tolerances_.With({scheduler}).Set(mib);
}

void ClusterMetrics::OnHotSource(StoreId store, LoadKind kind, bool relieved) {
  const std::string type =
      fmt::format("src-store-{}-{}", relieved ? "succ" : "failed", LoadName(kind));
  hot_stores_.With({type, std::to_string(store.value)}).Add();
}

void ClusterMetrics::OnHotMove(StoreId from, StoreId to, LoadMeasure measure, bool peer) {
  const std::string target = fmt::format("dst-store-succ-{}", LoadName(measure.kind));
  hot_stores_.With({target, std::to_string(to.value)}).Add();
  const char* type = peer ? "move-peer" : "transfer-leader";
  const char* traffic = measure.kind == LoadKind::kReadLeader ? "read" : "write";
  for (const auto& [store, direction] : {std::pair(from, "out"), std::pair(to, "in")}) {
    hot_moves_
        .With({type, traffic, std::to_string(store.value), direction, LoadName(measure.dimension)})
        .Add();
  }
}

}  // namespace tikv::pd
