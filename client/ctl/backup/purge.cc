#include "client/ctl/backup/purge.h"

#include <algorithm>

#include "backup/cluster/regions.h"
#include "backup/repository/manifest.h"
#include "client/ctl/backup/remote_cluster.h"
#include "lib/base/bytes.h"
#include "lib/base/status.h"
#include "proto/etcdserverpb.pb.h"
#include "protocol/grants.h"
#include "protocol/reserved_keys.h"

namespace tikv::client {
namespace {

protocol::Rights PrefixesOf(const nlohmann::json& json) {
  protocol::Grant grant;
  grant.set_name("purge");
  for (const auto& [member, list] : {std::pair("prefixes", grant.mutable_prefixes()),
                                     {"raw_prefixes", grant.mutable_raw_prefixes()},
                                     {"etcd_prefixes", grant.mutable_etcd_prefixes()}}) {
    for (const nlohmann::json& prefix : MemberOf(json, member)) {
      if (!prefix.is_string()) continue;
      list->Add(http::PercentDecode(prefix.get<std::string>(), /*plus_is_space=*/false));
    }
  }
  return protocol::Rights(std::move(grant));
}

bool OverlapsEtcdPrefix(const protocol::Rights& rights, std::string_view prefix) {
  return std::ranges::any_of(rights.grant().etcd_prefixes(), [&](const std::string& own) {
    return own.starts_with(prefix) || prefix.starts_with(own);
  });
}

bool ShareKeys(const protocol::Rights& a, const protocol::Rights& b) {
  return std::ranges::any_of(a.ranges(),
                             [&](const auto& r) { return b.Overlaps(r.start, r.end); }) ||
         std::ranges::any_of(a.grant().etcd_prefixes(),
                             [&](const auto& p) { return OverlapsEtcdPrefix(b, p); });
}

absl::Status CheckUnused(const PdApi& pd, const protocol::Rights& purged) {
  for (const char* reserved : protocol::kReservedEtcdPrefixes) {
    if (OverlapsEtcdPrefix(purged, reserved))
      return InvalidArgument("the etcd keys below {} belong to the cluster", reserved);
  }
  ASSIGN_OR_RETURN(const nlohmann::json access, pd.Read(kAccessPath));
  for (const nlohmann::json& entry : MemberOf(access, "grants")) {
    if (ShareKeys(purged, PrefixesOf(MemberOf(entry, "grant"))))
      return FailedPrecondition("nothing was deleted: some of these keys are granted to \"{}\"",
                                CellOf(MemberOf(entry, "name")));
  }
  return absl::OkStatus();
}

absl::Status DeleteEtcdPrefix(ClusterLink* cluster, const std::string& prefix) {
  etcdserverpb::DeleteRangeRequest request;
  request.set_key(prefix);
  request.set_range_end(std::max(PrefixEnd(prefix), std::string(1, '\0')));  // That means no end.
  return cluster
      ->CallPdService<etcdserverpb::DeleteRangeResponse>("/etcdserverpb.KV/DeleteRange", request)
      .status();
}

}  // namespace

absl::StatusOr<std::string> PurgePrefixes(const Common& common, const AccessCommand& command) {
  if (command.prefixes.empty() && command.raw_prefixes.empty() && command.etcd_prefixes.empty())
    return InvalidArgument("give --prefix, --raw-prefix or --etcd-prefix");
  ASSIGN_OR_RETURN(const nlohmann::json typed, GrantOf(command));
  const protocol::Rights purged = PrefixesOf(typed);
  const std::chrono::seconds patience(command.wait_seconds);
  ASSIGN_OR_RETURN(const auto cluster, ClusterLink::Connect(NewRemoteCluster(common), patience));
  // Under API V2, this also keeps the prefixes away from all keyspaces.
  RETURN_IF_ERROR(protocol::CheckGrant(purged.grant(), cluster->api() == kvrpcpb::V2));
  RETURN_IF_ERROR(
      Annotate(AwaitInForce(cluster->rest(), patience).status(), "a revocation may be pending"));
  RETURN_IF_ERROR(CheckUnused(cluster->rest(), purged));
  if (cluster->api() == kvrpcpb::V2) cluster->set_api(kvrpcpb::V1);  // As the keys' writers did.
  for (const protocol::GrantedRange& range : purged.ranges()) {
    RETURN_IF_ERROR(ClearFenced(cluster.get(), range.raw ? kRawPart : kTxnPart,
                                {range.start, range.end}, /*token=*/0));
  }
  for (const std::string& prefix : purged.grant().etcd_prefixes())
    RETURN_IF_ERROR(DeleteEtcdPrefix(cluster.get(), prefix));
  return command.json ? Indented({{"ok", true}}) : "Deleted all keys with these prefixes.\n";
}

}  // namespace tikv::client
