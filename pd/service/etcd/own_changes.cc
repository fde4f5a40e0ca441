#include "pd/service/etcd/own_changes.h"

#include <algorithm>
#include <string>
#include <vector>

#include "lib/base/bytes.h"
#include "protocol/backup.h"
#include "protocol/range_change.h"

namespace tikv::pd::etcd {
namespace {

std::vector<std::string> OwnParts(const protocol::Rights* rights, std::string_view record) {
  if (rights == nullptr) return {};
  const absl::StatusOr<protocol::RangeChange> change = protocol::RangeChange::Decode(record);
  if (!change.ok()) return {""};
  std::vector<std::string> parts;
  for (const protocol::GrantedRange& range : rights->ranges()) {
    if (range.raw) continue;
    protocol::RangeChange part = *change;
    part.start = std::max(part.start, range.prefix);
    const std::string end = PrefixEnd(range.prefix);
    if (part.end.empty() || (!end.empty() && end < part.end)) part.end = end;
    if (part.end.empty() || part.start < part.end) parts.push_back(part.Encode());
  }
  return parts;
}

}  // namespace

void KeepOwnRangeChanges(const protocol::Rights* rights, etcdserverpb::TxnResponse* response) {
  for (etcdserverpb::ResponseOp& op : *response->mutable_responses()) {
    const auto& records = op.response_range().kvs();
    if (records.empty() || !records[0].key().starts_with(protocol::kRangeChangesPath)) continue;
    google::protobuf::RepeatedPtrField<mvccpb::KeyValue> kept;
    for (const mvccpb::KeyValue& record : records) {
      for (std::string& part : OwnParts(rights, record.value())) {
        mvccpb::KeyValue* copy = kept.Add();
        *copy = record;
        copy->set_value(std::move(part));
      }
    }
    op.mutable_response_range()->set_count(kept.size());
    op.mutable_response_range()->mutable_kvs()->Swap(&kept);
  }
}

}  // namespace tikv::pd::etcd
