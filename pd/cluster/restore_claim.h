// Keeps a stalled restore or standby follower from changing PD after another run has taken over.
#pragma once

#include <absl/status/status.h>

#include <string_view>

#include "pd/meta/meta_store.h"

namespace tikv::pd {

// `token` is as in protocol::kClaimHeader.  Aborted, with the reason TAKEN_OVER, unless the
// restore's record has it.  For the leader.
absl::Status CheckRestoreClaim(meta::MetaStore* meta, std::string_view token);

}  // namespace tikv::pd
