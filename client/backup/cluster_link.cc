#include "client/backup/cluster_link.h"

#include <algorithm>

#include "client/backup/manifest.h"
#include "client/txn/gc_hold.h"
#include "client/txn/lock_resolver.h"
#include "lib/base/bytes.h"
#include "lib/base/cluster_format.h"
#include "lib/base/memcomparable.h"
#include "lib/base/status.h"
#include "lib/env/posix/sleep.h"
#include "proto/debugpb.pb.h"
#include "proto/etcdserverpb.pb.h"
#include "protocol/backup.h"

namespace tikv::client {
namespace {

std::string ItemKey(std::string_view name) {
  return std::string(protocol::kBackupConfigPath).append(name);
}

etcdserverpb::TxnRequest ItemWrite(std::string_view name, const std::string& value) {
  etcdserverpb::TxnRequest txn;
  etcdserverpb::RequestOp* op = txn.add_success();
  if (value.empty()) {
    op->mutable_request_delete_range()->set_key(ItemKey(name));
  } else {
    op->mutable_request_put()->set_key(ItemKey(name));
    op->mutable_request_put()->set_value(value);
  }
  return txn;
}

constexpr char kEtcdRange[] = "/etcdserverpb.KV/Range", kEtcdTxn[] = "/etcdserverpb.KV/Txn";

}  // namespace

kvrpcpb::Context RegionLeader::Context() const {
  kvrpcpb::Context context;
  context.set_region_id(region.id());
  *context.mutable_region_epoch() = region.region_epoch();
  *context.mutable_peer() = peer;
  return context;
}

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
  if (has_extensions_) {
    ASSIGN_OR_RETURN(const nlohmann::json format, ReadIfServed("/pd/api/v1/cluster/format"));
    is_current_ = MemberOf(format, "usable") > kLegacyFormat;
    patrols_locks_ = MemberOf(format, "usable") >= kLockCareFormat;
    records_kinds_ = MemberOf(format, "usable") >= kKeyKindsFormat;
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
  ASSIGN_OR_RETURN(const auto info,
                   rpc::CallUnaryAndWait<debugpb::GetStoreInfoResponse>(
                       *ChannelTo(store.address()), "/debugpb.Debug/GetStoreInfo",
                       debugpb::GetStoreInfoRequest(), {.timeout = options_.timeout()}));
  return info.api_version();
}

absl::StatusOr<uint32_t> ClusterLink::KeyKinds() {
  uint32_t kinds = 0;
  if (!separates_kinds()) return kinds;
  ASSIGN_OR_RETURN(const nlohmann::json recorded, ReadIfServed(protocol::kKeyKindsPath));
  for (const auto& [kind, name] : protocol::kKeyKindNames) {
    if (MemberOf(recorded, std::string(name).c_str()) == true) kinds |= kind;
  }
  return kinds;
}

bool ClusterLink::IsAlive(const metapb::Store& store) { return AskApiVersion(store).ok(); }

absl::StatusOr<nlohmann::json> ClusterLink::ReadIfServed(const std::string& path) {
  absl::StatusOr<nlohmann::json> reply;
  const absl::Status status =
      RetryWhileUnavailable(std::chrono::ceil<std::chrono::milliseconds>(patience_), [&] {
        reply = rest_.Read(path);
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

absl::StatusOr<std::vector<std::string>> ClusterLink::Boundaries(const RangeSet::Range& range) {
  pdpb::ScanRegionsRequest request;
  request.set_start_key(range.start);
  request.set_end_key(range.end);
  request.set_limit(1024);
  std::vector<std::string> keys;
  for (;;) {
    ASSIGN_OR_RETURN(const auto page, CallPd<pdpb::ScanRegionsResponse>("ScanRegions", request));
    const size_t before = keys.size();
    for (const pdpb::Region& found : page.regions()) {
      for (const std::string& key : {found.region().start_key(), found.region().end_key()}) {
        if (key > request.start_key() && RangeSet::Before(key, range.end))
          request.set_start_key(keys.emplace_back(key));
      }
    }
    if (keys.size() == before) return keys;
  }
}

bool ClusterLink::EncodesKeys(const std::string& part) const {
  return part != kRawPart || api_ == kvrpcpb::V2;
}

RangeSet::Range ClusterLink::StoredRange(const std::string& part,
                                         const RangeSet::Range& range) const {
  const auto stored = [&](const std::string& key) {
    return key.empty() || !EncodesKeys(part) ? key : EncodeMemcomparable(key);
  };
  return {stored(range.start), stored(range.end)};
}

absl::StatusOr<RangeSet::Range> ClusterLink::UserRange(const std::string& part,
                                                       RangeSet::Range range) const {
  for (std::string* bound : {&range.start, &range.end}) {
    if (bound->empty() || !EncodesKeys(part)) continue;
    std::string_view rest = *bound;
    std::optional<std::string> key = DecodeMemcomparable(&rest);
    if (!key) return FailedPrecondition("a region ends at the raw key \"{}\"", Printable(*bound));
    *bound = *std::move(key);
  }
  return range;
}

absl::StatusOr<uint64_t> ClusterLink::ReserveTimestamps(size_t count) {
  pdpb::TsoRequest request;
  request.set_count(static_cast<uint32_t>(count));
  ASSIGN_OR_RETURN(const auto response, CallPd<pdpb::TsoResponse>("Tso", request));
  const pdpb::Timestamp& last = response.timestamp();
  return static_cast<uint64_t>((last.physical() << kLogicalBits) + last.logical()) - count + 1;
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

absl::Status ClusterLink::CallPdService(const std::string& path,
                                        const google::protobuf::MessageLite& request,
                                        google::protobuf::MessageLite* response) {
  const auto make = [bytes = request.SerializeAsString()](ClusterId) { return bytes; };
  ASSIGN_OR_RETURN(const std::string bytes, Await<absl::StatusOr<std::string>>([&](auto done) {
                     pd_.Unary(path, make, patience_, std::move(done));
                   }));
  return response->ParseFromString(bytes) ? absl::OkStatus()
                                          : Internal("PD's answer to {} is malformed", path);
}

absl::StatusOr<std::string> ClusterLink::ReadItem(std::string_view name) {
  etcdserverpb::RangeRequest request;
  request.set_key(ItemKey(name));
  ASSIGN_OR_RETURN(const auto found,
                   CallPdService<etcdserverpb::RangeResponse>(kEtcdRange, request));
  return found.kvs().empty() ? "" : found.kvs(0).value();
}

absl::StatusOr<std::map<std::string, std::string>> ClusterLink::ReadItems(std::string_view folder) {
  return ReadEtcdFolder(ItemKey(folder));
}

absl::StatusOr<std::map<std::string, std::string>> ClusterLink::ReadEtcdFolder(
    std::string_view folder) {
  etcdserverpb::RangeRequest request;
  request.set_key(std::string(folder));
  request.set_range_end(PrefixEnd(request.key()));
  ASSIGN_OR_RETURN(const auto found,
                   CallPdService<etcdserverpb::RangeResponse>(kEtcdRange, request));
  std::map<std::string, std::string> items;
  for (const auto& item : found.kvs()) {
    if (item.key().starts_with(request.key()))
      items[item.key().substr(request.key().size())] = item.value();
  }
  return items;
}

absl::Status ClusterLink::WriteItem(std::string_view name, const std::string& value) {
  return CallPdService<etcdserverpb::TxnResponse>(kEtcdTxn, ItemWrite(name, value)).status();
}

absl::StatusOr<bool> ClusterLink::SwapItem(std::string_view name, const std::string& expected,
                                           const std::string& value,
                                           const std::map<std::string_view, std::string>& also) {
  etcdserverpb::TxnRequest txn = ItemWrite(name, value);
  for (const auto& [other, text] : also) txn.MergeFrom(ItemWrite(other, text));
  etcdserverpb::Compare* compare = txn.add_compare();
  compare->set_key(ItemKey(name));
  compare->set_target(expected.empty() ? etcdserverpb::Compare::VERSION
                                       : etcdserverpb::Compare::VALUE);
  expected.empty() ? compare->set_version(0) : compare->set_value(expected);
  ASSIGN_OR_RETURN(const auto outcome, CallPdService<etcdserverpb::TxnResponse>(kEtcdTxn, txn));
  if (outcome.succeeded()) return true;
  ASSIGN_OR_RETURN(const std::string now,
                   ReadItem(name));  // An earlier attempt may have succeeded.
  return now == value;
}

absl::Status ClusterLink::HoldGc(const std::string& holder, uint64_t ts, Duration ttl) {
  const GcHold hold{&pd_, patience_, holder, api_ == kvrpcpb::V2 && !lacks_global_barriers_};
  absl::Status set = Await<absl::Status>([&](auto done) { hold.Set(ts, ttl, std::move(done)); });
  if (!hold.keyspaces || !absl::IsUnimplemented(set)) return set;
  lacks_global_barriers_ = true;
  fmt::print(stderr,
             "warning: this PD has no global GC barriers, so GC is not held in keyspaces that "
             "have their own safe points\n");
  return absl::OkStatus();
}

// A hold that stays expires.
void ClusterLink::ReleaseGc(const std::string& holder) {
  const GcHold hold{&pd_, patience_, holder, api_ == kvrpcpb::V2 && !lacks_global_barriers_};
  Await<absl::Status>([&](auto done) { hold.Release(std::move(done)); }).IgnoreError();
}

absl::StatusOr<std::vector<std::string>> ClusterLink::ScanStoredKeys(const std::string& cf,
                                                                     const std::string& start,
                                                                     uint32_t limit) {
  if (raw_ == nullptr) {
    ASSIGN_OR_RETURN(raw_, options_.Connect());
  }
  const RawOptions options{.column_family = cf,
                           .timeout = std::chrono::ceil<std::chrono::milliseconds>(patience_),
                           .key_only = true};
  ASSIGN_OR_RETURN(auto pairs, raw_->Scan(start, "", limit, options));
  std::vector<std::string> keys;
  keys.reserve(pairs.size());
  for (auto& pair : pairs) keys.push_back(std::move(pair.first));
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
  ASSIGN_OR_RETURN(const Resolution as_writer, resolve({.whole_region = true, .observer = true}));
  // PD pushes a live transaction and tells the stores, which then tell it from others of that
  // start.
  if (!as_writer.blocked || (has_extensions_ && patrols_locks_)) return false;
  ASSIGN_OR_RETURN(const Resolution as_reader, resolve({.reader_ts = ts, .observer = true}));
  return !as_reader.invisible.empty();
}

}  // namespace tikv::client
