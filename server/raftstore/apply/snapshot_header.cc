#include "server/raftstore/apply/snapshot_header.h"

#include "lib/base/check.h"
#include "lib/base/status.h"
#include "proto/raft_serverpb.pb.h"

namespace tikv::server {
namespace {
constexpr char kMergeKey[] = "merge";
}  // namespace

eraftpb::Snapshot EncodeSnapshotHeader(const Applier& applier, uint64_t approximate_bytes) {
  CHECK_GT(applier.applied_term(), 0U) << "a snapshot of a replica without data";
  raft_serverpb::RaftSnapshotData data;
  *data.mutable_region() = applier.region();
  data.set_version(2);
  data.set_file_size(approximate_bytes);
  if (applier.merge() != nullptr) {
    raft_serverpb::KeyValue* pair = data.add_data();
    pair->set_key(kMergeKey);
    pair->set_value(EncodeMerge(*applier.merge()).SerializeAsString());
  }
  eraftpb::Snapshot header;
  header.set_data(data.SerializeAsString());
  header.mutable_metadata()->set_index(applier.state().applied);
  header.mutable_metadata()->set_term(applier.applied_term());
  return header;
}

absl::StatusOr<Applier> DecodeSnapshotHeader(const eraftpb::Snapshot& header) {
  raft_serverpb::RaftSnapshotData data;
  if (!data.ParseFromString(header.data())) return InvalidArgument("cannot parse the snapshot");
  const metapb::Region& region = data.region();
  if (!region.end_key().empty() && region.start_key() >= region.end_key()) {
    return InvalidArgument("the snapshot of region {} has an empty range", region.id());
  }
  MergePtr merge;
  for (const raft_serverpb::KeyValue& pair : data.data()) {
    if (pair.key() != kMergeKey) continue;
    raft_serverpb::MergeState record;
    if (!record.ParseFromString(pair.value())) return InvalidArgument("cannot parse the merge");
    ASSIGN_OR_RETURN(merge, DecodeMerge(region, record));
  }
  const eraftpb::SnapshotMetadata& at = header.metadata();
  Applier applier(region, {at.index(), at.index(), at.term()}, std::move(merge));
  applier.set_applied_term(at.term());
  return applier;
}

}  // namespace tikv::server
