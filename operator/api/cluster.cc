#include "operator/api/cluster.h"

#include "operator/api/custom.h"

namespace tikv_operator::api {

absl::StatusOr<TikvCluster> TikvCluster::Parse(const Json& object) {
  ASSIGN_OR_RETURN(TikvCluster cluster, ParseCustom<TikvCluster>(object));
  if (cluster.spec.tikv.empty()) cluster.spec.tikv.emplace_back();
  return cluster;
}

absl::Status Tls::CheckLifetimes() const {
  if (lifetime < absl::Hours(6))
    return tikv::InvalidArgument("spec.tls.lifetime must be at least 6h");
  if (ca_lifetime >= 3 * lifetime) return absl::OkStatus();
  return tikv::InvalidArgument("spec.tls.caLifetime must be at least three times the lifetime");
}

bool IsStandby(const TikvCluster& cluster) {
  return IsDemoted(cluster) ||
         (cluster.spec.bootstrap.standby && cluster.status.standby.phase != kPromoted);
}

bool IsDemoted(const TikvCluster& cluster) {
  return !cluster.status.standby.demoted_at.empty() && cluster.status.standby.phase != kPromoted;
}

std::optional<PromotionRequest> RequestedPromotion(const TikvCluster& cluster) {
  const StandbyStatus& status = cluster.status.standby;
  std::optional<PromotionRequest> request = cluster.spec.promotion;
  if (request && request->number <= status.promotion.value_or(0)) request.reset();
  if (const auto& first = cluster.spec.bootstrap.standby;
      first && first->promote && status.demoted_at.empty()) {
    if (!request) request.emplace();
    request->detach |= first->detach;
  }
  return request;
}

std::string SerializeSpec(const ClusterSpec& spec) {
  Json json = ToJson(spec);
  // Empty values are not written, and these would be read back as their defaults.
  json["registry"] = spec.registry;
  if (spec.topology.empty()) json["topology"] = Json::array();
  return ToText(json);
}

std::optional<ClusterSpec> ParseSpec(const std::string& text) {
  absl::StatusOr<ClusterSpec> spec =
      FromJson<ClusterSpec>(Json::parse(text, nullptr, false), "spec");
  if (!spec.ok() || spec->tikv.empty()) return std::nullopt;
  return *std::move(spec);
}

TikvCluster WithAcceptedSpec(TikvCluster cluster) {
  std::optional<ClusterSpec> accepted = ParseSpec(cluster.status.rollout.accepted);
  if (!accepted) return cluster;
  const ClusterSpec& wanted = cluster.spec;
  accepted->paused = wanted.paused;
  accepted->stopped = wanted.stopped;
  accepted->deletion_policy = wanted.deletion_policy;
  accepted->claim_retention = wanted.claim_retention;
  accepted->evict_timeout = wanted.evict_timeout;
  accepted->failover = wanted.failover;
  accepted->access = wanted.access;  // The rollback of another edit must not bring rights back.
  const Condition* ready = FindCondition(cluster.status.conditions, "Ready");
  const bool stopped = ready != nullptr && ready->reason == "Stopped";
  const bool valid =
      wanted.tls ? wanted.tls->CheckLifetimes().ok() : !cluster.status.access.enabled();
  if (stopped && valid && accepted->tls.has_value() != wanted.tls.has_value()) {
    accepted->tls = wanted.tls;
    if (!wanted.tls) accepted->external_access = wanted.external_access;  // It may rely on TLS.
  }
  accepted->maintenance_windows = wanted.maintenance_windows;
  // A promotion cannot wait for other edits to pass their checks.
  accepted->promotion = wanted.promotion;
  if (auto& standby = accepted->bootstrap.standby; standby && wanted.bootstrap.standby) {
    standby->promote = wanted.bootstrap.standby->promote;
    standby->detach = wanted.bootstrap.standby->detach;
  }
  cluster.spec = *std::move(accepted);
  return cluster;
}

}  // namespace tikv_operator::api
