#include "client/backup/cluster_link.h"

#include <algorithm>

#include "client/txn/lock_resolver.h"
#include "lib/base/bytes.h"
#include "lib/base/status.h"
#include "lib/env/posix/sleep.h"
#include "lib/objstore/backup_protocol.h"
#include "proto/debugpb.pb.h"

namespace tikv::client {

void Pause(Duration time) {
  SleepUnless([] { return false; }, time).IgnoreError();
}

ClusterLink::ClusterLink(Common options, Duration patience)
    : options_(std::move(options)),
      patience_(patience),
      channels_(
          {.tls = {.ca_path = options_.ca, .cert_path = options_.cert, .key_path = options_.key}}),
      pd_({.endpoints = options_.Endpoints(), .attempt_timeout = std::chrono::seconds(30)},
          &channels_, &strand_, &clock_),
      http_(options_.Http()),
      rest_{&http_, options_.Urls(), options_.timeout()} {
  options_.api_version = "v1";
}

ClusterLink::~ClusterLink() { strand_.Stop(); }

absl::StatusOr<std::unique_ptr<ClusterLink>> ClusterLink::Connect(const Common& options,
                                                                  Duration patience) {
  std::unique_ptr<ClusterLink> link = ToPd(options, patience);
  ASSIGN_OR_RETURN(link->runtime_, link->options_.ConnectForTxn(""));
  RETURN_IF_ERROR(link->LearnVersions());
  return link;
}

std::unique_ptr<ClusterLink> ClusterLink::ToPd(const Common& options, Duration patience) {
  return std::unique_ptr<ClusterLink>(new ClusterLink(options, patience));
}

absl::Status ClusterLink::LearnVersions() {
  ASSIGN_OR_RETURN(const std::vector<metapb::Store> stores, Stores());
  has_extensions_ = std::ranges::any_of(
      stores, [](const metapb::Store& store) { return store.git_hash().starts_with("format-"); });
  absl::Status failure = FailedPrecondition("the cluster has no stores");
  for (const metapb::Store& store : stores) {
    const auto info = rpc::CallUnaryAndWait<debugpb::GetStoreInfoResponse>(
        *ChannelTo(store.address()), "/debugpb.Debug/GetStoreInfo", debugpb::GetStoreInfoRequest(),
        {.timeout = options_.timeout()});
    failure = Annotate(info.status(), "no store answers; the last is " + store.address());
    if (!info.ok()) continue;
    api_ = info->api_version();
    break;
  }
  return failure;
}

absl::StatusOr<std::vector<metapb::Store>> ClusterLink::Stores() {
  ASSIGN_OR_RETURN(const auto all,
                   CallPd<pdpb::GetAllStoresResponse>("GetAllStores", pdpb::GetAllStoresRequest()));
  const auto is_tiflash = [](const metapb::StoreLabel& label) {
    return label.key() == "engine" && label.value().starts_with("tiflash");
  };
  std::vector<metapb::Store> stores;
  for (const metapb::Store& store : all.stores()) {
    if (store.state() != metapb::Tombstone && std::ranges::none_of(store.labels(), is_tiflash))
      stores.push_back(store);
  }
  return stores;
}

absl::StatusOr<RegionLeader> ClusterLink::Locate(const std::string& key) {
  pdpb::GetRegionRequest by_key;
  by_key.set_region_key(key);
  const auto found = CallPd<pdpb::GetRegionResponse>("GetRegion", by_key);
  if (!found.ok()) return absl::UnavailableError(found.status().message());
  if (found->leader().store_id() == 0)
    return Unavailable("PD knows no leader of region {}", found->region().id());
  pdpb::GetStoreRequest by_id;
  by_id.set_store_id(found->leader().store_id());
  ASSIGN_OR_RETURN(const auto store, CallPd<pdpb::GetStoreResponse>("GetStore", by_id));
  return RegionLeader{found->region(), found->leader(), store.store().address()};
}

absl::StatusOr<uint64_t> ClusterLink::Timestamp() { return TxnClient(runtime_).CurrentTimestamp(); }

absl::Status ClusterLink::RaiseTimestamp(uint64_t ts) {
  ASSIGN_OR_RETURN(uint64_t now, Timestamp());
  if (now > ts) return absl::OkStatus();
  const uint64_t wanted = (PhysicalMs(ts) + 1) << kLogicalBits;
  const absl::Status reset =
      rest_
          .Call("POST", "/pd/api/v1/admin/reset-ts",
                {{"tso", std::to_string(wanted)}, {"force-use-larger", true}})
          .status();
  ASSIGN_OR_RETURN(now, Timestamp());  // PD refuses if its clock has got there meanwhile.
  return now > ts ? absl::OkStatus() : Internal("cannot raise PD's timestamp: {}", Message(reset));
}

absl::StatusOr<std::string> ClusterLink::CallPdWithoutHeader(std::string_view method,
                                                             const std::string& request) {
  return Await<absl::StatusOr<std::string>>([&](auto done) {
    pd_.Unary(
        std::string("/pdpb.PD/").append(method), [request](ClusterId) { return request; },
        patience_, std::move(done));
  });
}

absl::StatusOr<std::string> ClusterLink::ReadItem(std::string_view name) {
  pdpb::LoadGlobalConfigRequest request;
  request.set_config_path(std::string(objstore::kBackupConfigPath));
  request.add_names(std::string(name));
  ASSIGN_OR_RETURN(const std::string bytes,
                   CallPdWithoutHeader("LoadGlobalConfig", request.SerializeAsString()));
  pdpb::LoadGlobalConfigResponse response;
  if (!response.ParseFromString(bytes) || response.items_size() != 1)
    return Internal("PD's answer to LoadGlobalConfig is malformed");
  return response.items(0).payload();
}

absl::Status ClusterLink::WriteItem(std::string_view name, const std::string& value) {
  pdpb::StoreGlobalConfigRequest request;
  request.set_config_path(std::string(objstore::kBackupConfigPath));
  pdpb::GlobalConfigItem* item = request.add_changes();
  item->set_name(std::string(name));
  item->set_payload(value);
  return CallPdWithoutHeader("StoreGlobalConfig", request.SerializeAsString()).status();
}

absl::Status ClusterLink::HoldGc(const std::string& holder, uint64_t ts, Duration ttl) {
  pdpb::UpdateServiceGCSafePointRequest service;
  service.set_service_id(holder);
  service.set_safe_point(ts);
  service.set_ttl(std::chrono::ceil<std::chrono::seconds>(ttl).count());
  ASSIGN_OR_RETURN(const auto held, CallPd<pdpb::UpdateServiceGCSafePointResponse>(
                                        "UpdateServiceGCSafePoint", service));
  ASSIGN_OR_RETURN(const auto gc, CallPd<pdpb::GetGCSafePointResponse>(
                                      "GetGCSafePoint", pdpb::GetGCSafePointRequest()));
  absl::Status passed = OutOfRange("garbage collection has passed timestamp {}", ts);
  if (std::max(held.min_safe_point(), gc.safe_point()) > ts) return passed;
  if (api_ != kvrpcpb::V2 || !has_extensions_) return absl::OkStatus();
  // Keyspaces may have safe points of their own.
  pdpb::SetGlobalGCBarrierRequest barrier;
  barrier.set_barrier_id(holder);
  barrier.set_barrier_ts(ts);
  barrier.set_ttl_seconds(service.ttl());
  const absl::Status set =
      CallPd<pdpb::SetGlobalGCBarrierResponse>("SetGlobalGCBarrier", barrier).status();
  return Message(set).find("BehindTxnSafePoint") != std::string_view::npos ? passed : set;
}

// A hold that stays expires.
void ClusterLink::ReleaseGc(const std::string& holder) {
  pdpb::UpdateServiceGCSafePointRequest service;
  service.set_service_id(holder);
  CallPd<pdpb::UpdateServiceGCSafePointResponse>("UpdateServiceGCSafePoint", service).IgnoreError();
  if (api_ != kvrpcpb::V2 || !has_extensions_) return;
  pdpb::DeleteGlobalGCBarrierRequest barrier;
  barrier.set_barrier_id(holder);
  CallPd<pdpb::DeleteGlobalGCBarrierResponse>("DeleteGlobalGCBarrier", barrier).IgnoreError();
}

absl::StatusOr<std::vector<std::string>> ClusterLink::SampleDefaultCf() {
  constexpr uint32_t kKeys = 1000;
  ASSIGN_OR_RETURN(const auto raw, options_.Connect());
  std::vector<std::string> keys;
  for (const bool reverse : {false, true}) {
    ASSIGN_OR_RETURN(const auto pairs, reverse ? raw->ReverseScan("", "", kKeys, {.key_only = true})
                                               : raw->Scan("", "", kKeys, {.key_only = true}));
    for (const auto& pair : pairs) keys.push_back(pair.first);
  }
  return keys;
}

// Upstream stores want a keyspace's keys in requests of that keyspace.
TxnRuntime* ClusterLink::RuntimeFor(std::string_view key) {
  constexpr size_t kPrefixBytes = 4;
  if (api_ != kvrpcpb::V2 || has_extensions_ || !key.starts_with('x') || key.size() < kPrefixBytes)
    return runtime_.get();
  if (keyspace_runtime_ == nullptr || !key.starts_with(keyspace_prefix_)) {
    keyspace_prefix_ = key.substr(0, kPrefixBytes);
    const auto keyspace = rest_.Read(fmt::format(
        "/pd/api/v2/keyspaces/id/{}", GetBig64(std::string(5, '\0') + keyspace_prefix_.substr(1))));
    keyspace_runtime_ =
        keyspace.ok()
            ? options_.ConnectForTxn(CellOf(MemberOf(*keyspace, "name"))).value_or(nullptr)
            : nullptr;
  }
  return keyspace_runtime_ != nullptr ? keyspace_runtime_.get() : runtime_.get();
}

absl::StatusOr<bool> ClusterLink::ResolveLock(const kvrpcpb::LockInfo& lock, uint64_t ts) {
  TxnRuntime* runtime = RuntimeFor(lock.key());
  const auto resolve = [&](ResolveOptions options) {
    return runtime->Wait<absl::StatusOr<Resolution>>([&](auto done) {
      runtime->context()->resolver->Resolve({lock}, options, std::move(done));
    });
  };
  ASSIGN_OR_RETURN(const Resolution as_writer, resolve({.whole_region = true}));
  if (!as_writer.blocked) return false;
  ASSIGN_OR_RETURN(const Resolution as_reader, resolve({.reader_ts = ts}));
  return !as_reader.invisible.empty();
}

}  // namespace tikv::client
