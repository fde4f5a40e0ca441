#include "backup/settings/etcd_keys.h"

#include "lib/base/bytes.h"
#include "lib/base/check.h"
#include "proto/etcdserverpb.pb.h"
#include "protocol/reserved_keys.h"

namespace tikv::client {
namespace {

// To etcd, this is the first key, and as an end it means no bound.
std::string ZeroKey() { return {'\0'}; }

RangeSet ApplicationRanges() {
  RangeSet ranges(KeyRange{ZeroKey(), ""});
  for (const char* prefix : protocol::kReservedEtcdPrefixes)
    ranges.Remove({prefix, PrefixEnd(prefix)});
  return ranges;
}

// Within etcd's limits for one transaction.
absl::Status CommitInBatches(ClusterLink* cluster, const RestoreClaim* claim,
                             const std::vector<etcdserverpb::RequestOp>& ops) {
  constexpr int kMaxOps = 64;
  constexpr size_t kMaxBytes = 512 << 10;
  for (auto op = ops.begin(); op != ops.end();) {
    etcdserverpb::TxnRequest txn;
    do {
      *txn.add_success() = *op++;
    } while (op != ops.end() && txn.success_size() < kMaxOps &&
             txn.ByteSizeLong() + op->ByteSizeLong() < kMaxBytes);
    RETURN_IF_ERROR(
        claim != nullptr
            ? claim->CommitEtcd(txn)
            : cluster->CallPdService<etcdserverpb::TxnResponse>("/etcdserverpb.KV/Txn", txn)
                  .status());
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<EtcdKeys> ReadEtcdKeys(ClusterLink* cluster) {
  constexpr size_t kMaxBytes = 32 << 20, kKeyOverhead = 64;
  EtcdKeys keys;
  size_t bytes = 0;
  etcdserverpb::RangeRequest request;
  request.set_limit(64);
  for (RangeSet left = ApplicationRanges(); !left.empty();) {
    const auto [start, end] = *left.ranges().begin();
    request.set_key(start);
    request.set_range_end(std::max(end, ZeroKey()));
    ASSIGN_OR_RETURN(const auto page, cluster->CallPdService<etcdserverpb::RangeResponse>(
                                          "/etcdserverpb.KV/Range", request));
    if (request.revision() == 0) request.set_revision(page.header().revision());
    for (const auto& pair : page.kvs()) {
      if (pair.lease() != 0) continue;
      bytes += pair.key().size() + pair.value().size() + kKeyOverhead;
      keys[pair.key()] = pair.value();
    }
    if (bytes > kMaxBytes)
      return ResourceExhausted("applications have more than {} of etcd keys",
                               HumanBytes(kMaxBytes));
    left.Remove(
        {start, page.more() && !page.kvs().empty() ? page.kvs().rbegin()->key() + '\0' : end});
  }
  return keys;
}

absl::Status RestoreEtcdKeys(ClusterLink* cluster, const EtcdKeys& keys, EtcdMerge merge,
                             const RestoreClaim* claim) {
  CHECK(claim != nullptr || merge == EtcdMerge::kAddMissing);
  if (keys.empty() && merge != EtcdMerge::kMirror) return absl::OkStatus();
  ASSIGN_OR_RETURN(const EtcdKeys present, ReadEtcdKeys(cluster));
  const RangeSet allowed = ApplicationRanges();
  std::vector<etcdserverpb::RequestOp> ops;
  for (const auto& [key, value] : keys) {
    if (!allowed.Contains({key, key + '\0'}))
      return DataLoss("the backup has the reserved etcd key {}", Printable(key));
    if (present.contains(key) && (merge == EtcdMerge::kAddMissing || present.at(key) == value))
      continue;
    etcdserverpb::PutRequest* put = ops.emplace_back().mutable_request_put();
    put->set_key(key);
    put->set_value(value);
  }
  for (const auto& [key, value] : present) {
    if (merge == EtcdMerge::kMirror && !keys.contains(key))
      ops.emplace_back().mutable_request_delete_range()->set_key(key);
  }
  return Annotate(CommitInBatches(cluster, claim, ops), "cannot restore the etcd keys");
}

}  // namespace tikv::client
