#include "backup/cluster/pd_items.h"

#include "backup/cluster/cluster_link.h"
#include "backup/cluster/restore_state.h"
#include "lib/base/bytes.h"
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

void Require(std::string_view name, const std::string& expected, etcdserverpb::TxnRequest* txn) {
  etcdserverpb::Compare* compare = txn->add_compare();
  compare->set_key(ItemKey(name));
  compare->set_target(expected.empty() ? etcdserverpb::Compare::VERSION
                                       : etcdserverpb::Compare::VALUE);
  expected.empty() ? compare->set_version(0) : compare->set_value(expected);
}

constexpr char kEtcdRange[] = "/etcdserverpb.KV/Range", kEtcdTxn[] = "/etcdserverpb.KV/Txn";

}  // namespace

absl::StatusOr<std::string> PdItems::Read(std::string_view name) {
  etcdserverpb::RangeRequest request;
  request.set_key(ItemKey(name));
  ASSIGN_OR_RETURN(const auto found,
                   cluster_.CallPdService<etcdserverpb::RangeResponse>(kEtcdRange, request));
  return found.kvs().empty() ? "" : found.kvs(0).value();
}

absl::StatusOr<std::map<std::string, std::string>> PdItems::ReadFolder(std::string_view folder) {
  return ReadEtcdFolder(ItemKey(folder));
}

absl::StatusOr<std::map<std::string, std::string>> PdItems::ReadEtcdFolder(
    std::string_view folder) {
  etcdserverpb::RangeRequest request;
  request.set_key(std::string(folder));
  request.set_range_end(PrefixEnd(request.key()));
  ASSIGN_OR_RETURN(const auto found,
                   cluster_.CallPdService<etcdserverpb::RangeResponse>(kEtcdRange, request));
  std::map<std::string, std::string> items;
  for (const auto& item : found.kvs()) {
    if (item.key().starts_with(request.key()))
      items[item.key().substr(request.key().size())] = item.value();
  }
  return items;
}

absl::Status PdItems::Write(std::string_view name, const std::string& value) {
  return Commit(ItemWrite(name, value)).status();
}

// The claim's record also changes while its token stays.
absl::StatusOr<bool> PdItems::Commit(const etcdserverpb::TxnRequest& txn) {
  etcdserverpb::TxnRequest guarded = txn;
  for (std::optional<std::string> last;; guarded = txn) {
    if (cluster_.claim()) {
      ASSIGN_OR_RETURN(std::string record, Read(protocol::kRestoreItem));
      if (record == last) return false;
      ASSIGN_OR_RETURN(const RestoreState state, RestoreState::Decode(record));
      if (state.token != cluster_.claim()) return Aborted("another run has taken over");
      Require(protocol::kRestoreItem, last.emplace(std::move(record)), &guarded);
    }
    ASSIGN_OR_RETURN(const auto outcome,
                     cluster_.CallPdService<etcdserverpb::TxnResponse>(kEtcdTxn, guarded));
    if (outcome.succeeded() || !cluster_.claim()) return outcome.succeeded();
  }
}

absl::StatusOr<bool> PdItems::Swap(std::string_view name, const std::string& expected,
                                   const std::string& value,
                                   const std::map<std::string_view, std::string>& also) {
  etcdserverpb::TxnRequest txn = ItemWrite(name, value);
  for (const auto& [other, text] : also) txn.MergeFrom(ItemWrite(other, text));
  ASSIGN_OR_RETURN(const bool committed, CommitIf(name, expected, std::move(txn)));
  if (committed) return true;
  ASSIGN_OR_RETURN(const std::string now,
                   Read(name));  // An earlier attempt may have succeeded.
  return now == value;
}

absl::StatusOr<bool> PdItems::CommitIf(std::string_view name, const std::string& expected,
                                       etcdserverpb::TxnRequest txn) {
  Require(name, expected, &txn);
  return Commit(txn);
}

}  // namespace tikv::client
