// How a member with an empty data directory becomes part of a cluster.
#pragma once

#include <absl/status/statusor.h>

#include "lib/base/callback.h"
#include "lib/env/executor.h"
#include "pd/meta/store/storage.h"
#include "pd/node/config.h"

namespace tikv::rpc {
class ChannelPool;
}

namespace tikv::pd {

// Finds out who this member is and calls back on `strand`; that and `channels` must outlive the
// call.
//
// Without `config.join` it is one of the first, all of whom `config.initial_cluster` lists.  The
// others are asked whether this member has lived before: then its data is lost, and starting afresh
// under the same name could undo what it once promised.  Takes about a second at most.
//
// With it, the cluster there is asked to take this member up, or found to have done so at a start
// that was cut short.  FailedPrecondition, with PD's texts, when names or URLs are taken.
void FindIdentity(const NodeConfig& config, rpc::ChannelPool* channels, Executor* strand,
                  Callback<absl::StatusOr<meta::Identity>> done);

}  // namespace tikv::pd
