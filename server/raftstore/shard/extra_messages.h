// The types of extra messages to which proto/extensions.proto gives a meaning of our own.
#pragma once

#include "proto/extensions.pb.h"
#include "proto/raft_serverpb.pb.h"

namespace tikv::server {

constexpr raft_serverpb::ExtraMessageType TypeFor(replicapb::ExtraMessageUse use) {
  return static_cast<raft_serverpb::ExtraMessageType>(use);
}

}  // namespace tikv::server
