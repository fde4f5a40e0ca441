// What a promotion takes from backups, because the log lacks it: raw keys and etcd keys.
#pragma once

#include "backup/standby/standby_run.h"

namespace tikv::client {

// Loads each kind from the newest backup that has it, and warns of what is older than the log or
// missing.  A damaged backup must not keep clients out for good, so it is passed over.  A standby
// that is being detached (`promotion` has no successor) can even do without the bucket, and then
// the result is false.  Blocks.
absl::StatusOr<bool> LoadUnloggedData(ClusterLink* cluster, Repository* repository, StandbyRun* run,
                                      const Promotion& promotion, Progress* progress);

}  // namespace tikv::client
