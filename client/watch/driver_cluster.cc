#include "client/watch/driver_cluster.h"

#include "client/txn/async_snapshot.h"
#include "client/txn/resolve_range.h"
#include "lib/base/bytes.h"
#include "proto/etcdserverpb.pb.h"
#include "protocol/backup.h"

namespace tikv::client {
namespace {

// Calls PD, and answers with what `pick` takes from the response.
template <class Response, class Request, class Result, class Pick>
void AskPd(pdchannel::PdChannel& pd, const char* method, Request request, Duration timeout,
           Callback<absl::StatusOr<Result>> done, Pick pick) {
  pdchannel::Call<Response>(
      pd, std::string("/pdpb.PD/") + method, std::move(request), timeout,
      [done = std::move(done), pick](const absl::StatusOr<Response>& response) mutable {
        if (!response.ok()) return std::move(done)(response.status());
        std::move(done)(pick(*response));
      });
}

// The ranges of one read-only etcd transaction.
enum LogRange { kLogRecords, kLogHistory, kLogLastChange, kLogRanges };

etcdserverpb::TxnRequest ChangeLogRequest(int64_t min_revision) {
  etcdserverpb::TxnRequest txn;
  etcdserverpb::RangeRequest* records = txn.add_success()->mutable_request_range();
  records->set_key(std::string(protocol::kRangeChangesPath));
  records->set_range_end(PrefixEnd(records->key()));
  records->set_min_mod_revision(min_revision);
  for (const std::string_view item : {protocol::kHistoryItem, protocol::kUnversionedChangeItem}) {
    txn.add_success()->mutable_request_range()->set_key(
        std::string(protocol::kBackupConfigPath).append(item));
  }
  return txn;
}

absl::StatusOr<ChangeLogPage> ParseChangeLog(const absl::StatusOr<std::string>& bytes) {
  if (!bytes.ok()) return Annotate(bytes.status(), "cannot read PD's log of range changes");
  etcdserverpb::TxnResponse txn;
  if (!txn.ParseFromString(*bytes) || txn.responses_size() != kLogRanges) {
    return DataLoss("PD sent a malformed log of range changes");
  }
  const auto item = [&](LogRange index) {
    const auto& found = txn.responses(index).response_range().kvs();
    return found.empty() ? "" : found[0].value();
  };
  ChangeLogPage page{.revision = txn.header().revision(),
                     .history = item(kLogHistory),
                     .last_change = item(kLogLastChange)};
  for (const auto& record : txn.responses(kLogRecords).response_range().kvs()) {
    ASSIGN_OR_RETURN(protocol::RangeChange change, protocol::RangeChange::Decode(record.value()));
    page.records.push_back({std::move(change), record.mod_revision()});
  }
  return page;
}

}  // namespace

const GcHold& DriverCluster::HoldNamed(const std::string& name) {
  hold_.name = "watch-" + name;  // Keeps users' names apart from those of PD and of backups.
  if (txn_.driver->api_version == ApiVersion::kV2) hold_.own_keyspace = txn_.codec->keyspace();
  return hold_;
}

void DriverCluster::Timestamp(Callback<absl::StatusOr<uint64_t>> done) {
  txn_.timestamps->Next(std::move(done));
}

void DriverCluster::ScanRegions(const KeyRange& range, int limit,
                                Callback<absl::StatusOr<std::vector<PdRegion>>> done) {
  pdpb::ScanRegionsRequest request;
  request.set_start_key(range.start);
  request.set_end_key(range.end);
  request.set_limit(limit);
  AskPd<pdpb::ScanRegionsResponse>(pd_, "ScanRegions", std::move(request), txn_.timeout,
                                   std::move(done), [](const auto& page) {
                                     std::vector<PdRegion> regions;
                                     regions.reserve(static_cast<size_t>(page.regions_size()));
                                     for (const pdpb::Region& r : page.regions())
                                       regions.push_back({r.region(), r.leader()});
                                     return regions;
                                   });
}

void DriverCluster::StoreAddress(uint64_t store_id, Callback<absl::StatusOr<std::string>> done) {
  pdpb::GetStoreRequest request;
  request.set_store_id(store_id);
  AskPd<pdpb::GetStoreResponse>(pd_, "GetStore", std::move(request), txn_.timeout, std::move(done),
                                [](const auto& found) { return found.store().address(); });
}

void DriverCluster::ReadChangeLog(int64_t min_revision,
                                  Callback<absl::StatusOr<ChangeLogPage>> done) {
  pd_.Unary(
      "/etcdserverpb.KV/Txn",
      [min_revision](ClusterId) { return ChangeLogRequest(min_revision).SerializeAsString(); },
      txn_.timeout,
      [done = std::move(done)](const absl::StatusOr<std::string>& bytes) mutable {
        std::move(done)(ParseChangeLog(bytes));
      });
}

void DriverCluster::GcSafePoint(Callback<absl::StatusOr<uint64_t>> done) {
  const auto pick = [](const auto& response) { return response.safe_point(); };
  if (txn_.driver->api_version != ApiVersion::kV2) {
    return AskPd<pdpb::GetGCSafePointResponse>(pd_, "GetGCSafePoint", pdpb::GetGCSafePointRequest(),
                                               txn_.timeout, std::move(done), pick);
  }
  pdpb::GetGCSafePointV2Request request;
  request.set_keyspace_id(txn_.codec->keyspace());
  AskPd<pdpb::GetGCSafePointV2Response>(pd_, "GetGCSafePointV2", std::move(request), txn_.timeout,
                                        std::move(done), pick);
}

void DriverCluster::HoldGc(const std::string& name, uint64_t ts, Duration ttl,
                           Callback<absl::Status> done) {
  HoldNamed(name).Set(ts, ttl, std::move(done));
}

void DriverCluster::ReleaseGc(const std::string& name, Callback<absl::Status> done) {
  HoldNamed(name).Release(std::move(done));
}

void DriverCluster::Scan(const KeyRange& range, uint64_t ts, uint32_t limit, size_t enough_bytes,
                         Callback<absl::StatusOr<std::vector<KeyValue>>> done) {
  AsyncSnapshot(&txn_, ts).Scan({.start = range.start, .end = range.end}, limit, std::move(done),
                                enough_bytes);
}

// From cluster format 9 on, PD does this too, and also pushes the live transactions.
void DriverCluster::ResolveLocks(const KeyRange& range, uint64_t max_ts,
                                 Callback<absl::Status> done) {
  ResolveRange(&txn_, range.start, range.end, max_ts, std::move(done));
}

}  // namespace tikv::client
