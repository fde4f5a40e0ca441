// The header of a snapshot: a replica's state apart from its keys.
//
// eraftpb::Snapshot::data is a raft_serverpb::RaftSnapshotData with the region.  During a merge,
// its `data` has one pair: "merge", and the record of merge.h.
#pragma once

#include <absl/status/statusor.h>

#include <cstdint>

#include "proto/eraftpb.pb.h"
#include "server/raftstore/apply/applier.h"

namespace tikv::server {

// At the applied index, and without the Raft configuration.
eraftpb::Snapshot EncodeSnapshotHeader(const Applier& applier, uint64_t approximate_bytes);
// The state of a replica that has installed the snapshot.  InvalidArgument if there can be none.
absl::StatusOr<Applier> DecodeSnapshotHeader(const eraftpb::Snapshot& header);

}  // namespace tikv::server
