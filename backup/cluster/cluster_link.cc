#include "backup/cluster/cluster_link.h"

#include <algorithm>

#include "backup/repository/manifest.h"
#include "client/txn/gc_hold.h"
#include "lib/base/bytes.h"
#include "lib/base/cluster_format.h"
#include "lib/base/memcomparable.h"
#include "lib/base/status.h"
#include "proto/debugpb.pb.h"
#include "protocol/announcement.h"
#include "protocol/backup.h"
#include "protocol/keyspace.h"
#include "protocol/reason.h"

namespace tikv::client {
namespace {

constexpr char kBarriersPath[] = "/pd/api/v1/gc/barriers";

// PD checks a claim only on its HTTP routes, whose barriers are the same records as GC holds.
absl::Status ChangeBarriers(const ClusterLink& cluster,
                            absl::FunctionRef<absl::Status(const std::string& global)> change) {
  return RetryWhileUnavailable(&cluster.threads(), cluster.patience(), [&]() -> absl::Status {
    RETURN_IF_ERROR(change("false"));
    return cluster.api() == kvrpcpb::V2 ? change("true") : absl::OkStatus();
  });
}

}  // namespace

kvrpcpb::Context RegionLeader::Context() const {
  kvrpcpb::Context context;
  context.set_region_id(region.id());
  *context.mutable_region_epoch() = region.region_epoch();
  *context.mutable_peer() = peer;
  return context;
}

absl::StatusOr<std::unique_ptr<ClusterLink>> ClusterLink::Connect(std::shared_ptr<ClusterPort> port,
                                                                  Duration patience) {
  auto link = std::make_unique<ClusterLink>(std::move(port), patience);
  ASSIGN_OR_RETURN(link->driver_, link->port_->Driver(""));
  RETURN_IF_ERROR(link->LearnVersions());
  return link;
}

ClusterLink ClusterLink::WithPatience(Duration patience) const {
  ClusterLink copy = *this;
  copy.patience_ = std::min(patience_, patience);
  return copy;
}

ClusterLink ClusterLink::WithClaim(uint64_t token) const {
  const auto rest = std::make_shared<PdApi>(port_->rest());
  rest->fetch = [fetch = port_->rest().fetch, token](http::ClientRequest request) {
    if (request.method != "GET")
      request.headers.emplace_back(protocol::kClaimHeader, std::to_string(token));
    return fetch(std::move(request));
  };
  ClusterLink copy = *this;
  copy.claim_ = token;
  copy.claimed_rest_ = rest;
  return copy;
}

absl::StatusOr<ClusterLink> ClusterLink::Refreshed() const {
  ClusterLink copy = *this;
  RETURN_IF_ERROR(copy.LearnVersions());
  return copy;
}

absl::Status ClusterLink::LearnVersions() {
  ASSIGN_OR_RETURN(const std::vector<metapb::Store> stores, Stores());
  has_extensions_ = std::ranges::any_of(
      stores, [](const metapb::Store& store) { return protocol::FormatOf(store) > 1; });
  if (has_extensions_) {
    ASSIGN_OR_RETURN(const nlohmann::json format, ReadIfServed("/pd/api/v1/cluster/format"));
    format_ = static_cast<int>(NumberAt(format, "usable"));
  }
  absl::Status failure = FailedPrecondition("the cluster has no stores");
  for (const metapb::Store& store : stores) {
    const auto api = AskApiVersion(store);
    if (absl::IsPermissionDenied(api.status())) return api.status();
    failure = Annotate(api.status(), "no store answers; the last is " + store.address());
    if (!api.ok()) continue;
    api_ = *api;
    break;
  }
  return failure;
}

absl::StatusOr<kvrpcpb::APIVersion> ClusterLink::AskApiVersion(const metapb::Store& store) {
  ASSIGN_OR_RETURN(
      const auto info,
      CallStore<debugpb::GetStoreInfoResponse>(
          store.address(), "/debugpb.Debug/GetStoreInfo", debugpb::GetStoreInfoRequest(),
          {.timeout =
               std::min(rest().timeout, std::chrono::ceil<std::chrono::milliseconds>(patience_))}));
  return info.api_version();
}

absl::StatusOr<uint32_t> ClusterLink::KeyKinds() {
  uint32_t kinds = 0;
  if (!has_extensions_ || format_ < kKeyKindsFormat) return kinds;
  ASSIGN_OR_RETURN(const nlohmann::json recorded, ReadIfServed(protocol::kKeyKindsPath));
  for (const auto& [kind, name] : protocol::kKeyKindNames) {
    if (MemberOf(recorded, std::string(name).c_str()) == true) kinds |= kind;
  }
  return kinds;
}

bool ClusterLink::IsAlive(const metapb::Store& store) { return AskApiVersion(store).ok(); }

absl::StatusOr<nlohmann::json> ClusterLink::ReadIfServed(const std::string& path) {
  absl::StatusOr<nlohmann::json> reply;
  const absl::Status status = RetryWhileUnavailable(&threads(), patience_, [&] {
    reply = rest().Read(path);
    return reply.status();
  });
  for (const int code : {404, 412, 501}) {
    if (PdAnswered(status, code)) return nlohmann::json();
  }
  return reply;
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
  if (absl::IsPermissionDenied(found.status())) return found.status();
  if (!found.ok()) return absl::UnavailableError(found.status().message());
  if (found->leader().store_id() == 0)
    return Unavailable("PD knows no leader of region {}", found->region().id());
  pdpb::GetStoreRequest by_id;
  by_id.set_store_id(found->leader().store_id());
  ASSIGN_OR_RETURN(const auto store, CallPd<pdpb::GetStoreResponse>("GetStore", by_id));
  return RegionLeader{found->region(), found->leader(), store.store().address()};
}

bool ClusterLink::EncodesKeys(const std::string& part) const {
  return part != kRawPart || api_ == kvrpcpb::V2;
}

KeyRange ClusterLink::StoredRange(const std::string& part, const KeyRange& range) const {
  const auto stored = [&](const std::string& key) {
    return key.empty() || !EncodesKeys(part) ? key : EncodeMemcomparable(key);
  };
  return {stored(range.start), stored(range.end)};
}

absl::StatusOr<KeyRange> ClusterLink::UserRange(const std::string& part, KeyRange range) const {
  for (std::string* bound : {&range.start, &range.end}) {
    if (bound->empty() || !EncodesKeys(part)) continue;
    std::string_view rest = *bound;
    std::optional<std::string> key = DecodeMemcomparable(&rest);
    if (!key) return FailedPrecondition("a region ends at the raw key \"{}\"", Printable(*bound));
    *bound = *std::move(key);
  }
  return range;
}

absl::StatusOr<uint64_t> ClusterLink::Timestamp() {
  return threads().Await<absl::StatusOr<uint64_t>>([this](auto done) {
    driver_->driver->timers->Post([this, done] { driver_->timestamps->Next(done); });
  });
}

absl::Status ClusterLink::RaiseTimestamp(uint64_t ts) {
  ASSIGN_OR_RETURN(uint64_t now, Timestamp());
  if (now > ts) return absl::OkStatus();
  const uint64_t wanted = (PhysicalMs(ts) + 1) << kLogicalBits;
  const absl::Status reset =
      rest()
          .Call("POST", "/pd/api/v1/admin/reset-ts",
                {{"tso", std::to_string(wanted)}, {"force-use-larger", true}})
          .status();
  ASSIGN_OR_RETURN(now, Timestamp());  // PD refuses if its clock has got there meanwhile.
  return now > ts ? absl::OkStatus() : Internal("cannot raise PD's timestamp: {}", Message(reset));
}

absl::Status ClusterLink::CallPdService(const std::string& path,
                                        const google::protobuf::MessageLite& request,
                                        google::protobuf::MessageLite* response) {
  const auto make = [bytes = request.SerializeAsString()](ClusterId) { return bytes; };
  ASSIGN_OR_RETURN(const std::string bytes,
                   threads().Await<absl::StatusOr<std::string>>([&](auto done) {
                     port_->pd().Unary(path, make, patience_, std::move(done));
                   }));
  return response->ParseFromString(bytes) ? absl::OkStatus()
                                          : Internal("PD's answer to {} is malformed", path);
}

absl::Status ClusterLink::HoldGc(const std::string& holder, uint64_t ts, Duration ttl) {
  if (claim_ && is_current()) {
    nlohmann::json body = {{"id", holder},
                           {"at", std::to_string(ts)},
                           {"ttl", fmt::format("{}ms", ttl / std::chrono::milliseconds(1))}};
    const absl::Status set = ChangeBarriers(*this, [&](const std::string& global) {
      body["global"] = global;
      return rest().Call("POST", kBarriersPath, body).status();
    });
    const bool passed = protocol::DeclaredReason(set) == protocol::Reasons::BELOW_SAFE_POINT;
    return passed ? OutOfRange("garbage collection has passed timestamp {}", ts) : set;
  }
  const GcHold hold{&port_->pd(), patience_, holder,
                    api_ == kvrpcpb::V2 && !*lacks_global_barriers_};
  absl::Status set =
      threads().Await<absl::Status>([&](auto done) { hold.Set(ts, ttl, std::move(done)); });
  if (!hold.keyspaces || !absl::IsUnimplemented(set)) return set;
  *lacks_global_barriers_ = true;
  fmt::print(stderr,
             "warning: this PD has no global GC barriers, so GC is not held in keyspaces that "
             "have their own safe points\n");
  return absl::OkStatus();
}

// If PD cannot be reached, the hold ends with its TTL.
void ClusterLink::ReleaseGc(const std::string& holder) {
  if (claim_ && is_current()) {
    const auto release = [&](const std::string& global) {
      const std::string path = fmt::format("{}?id={}&global={}", kBarriersPath, holder, global);
      const absl::Status deleted = rest().Call("DELETE", path, nullptr).status();
      return PdAnswered(deleted, 404) ? absl::OkStatus() : deleted;
    };
    return ChangeBarriers(*this, release).IgnoreError();
  }
  const GcHold hold{&port_->pd(), patience_, holder,
                    api_ == kvrpcpb::V2 && !*lacks_global_barriers_};
  threads().Await<absl::Status>([&](auto done) { hold.Release(std::move(done)); }).IgnoreError();
}

// Upstream stores want a keyspace's keys in requests of that keyspace.
std::shared_ptr<TxnContext> ClusterLink::DriverFor(std::string_view key) {
  const std::optional<uint32_t> id = protocol::KeyspaceOf(key);
  if (api_ != kvrpcpb::V2 || has_extensions_ || !id) return driver_;
  const auto keyspace = rest().Read(fmt::format("/pd/api/v2/keyspaces/id/{}", *id));
  return keyspace.ok() ? port_->Driver(TextAt(*keyspace, "name")).value_or(driver_) : driver_;
}

absl::StatusOr<Resolution> ClusterLink::Resolve(std::vector<kvrpcpb::LockInfo> locks,
                                                ResolveOptions options) {
  const std::shared_ptr<TxnContext> driver = DriverFor(locks.front().key());
  return threads().Await<absl::StatusOr<Resolution>>([&](auto done) {
    driver->driver->timers->Post(
        [&, done] { driver->resolver->Resolve(std::move(locks), options, done); });
  });
}

absl::StatusOr<bool> ClusterLink::ResolveLock(const kvrpcpb::LockInfo& lock, uint64_t ts) {
  ASSIGN_OR_RETURN(const Resolution as_writer,
                   Resolve({lock}, {.whole_region = true, .observer = true}));
  // PD pushes a live transaction and tells the stores, which then tell it from others of that
  // start.
  if (!as_writer.blocked || (has_extensions_ && format_ >= kLockCareFormat)) return false;
  ASSIGN_OR_RETURN(const Resolution as_reader,
                   Resolve({lock}, {.reader_ts = ts, .observer = true}));
  return !as_reader.invisible.empty();
}

}  // namespace tikv::client
