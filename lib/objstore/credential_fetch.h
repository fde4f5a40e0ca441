// Getting credentials from their source.
#pragma once

#include "lib/objstore/credential_chain.h"

namespace tikv::objstore {

// Carries out the plan of ChooseCredentials, once.  Blocks.  Errors: Cancelled, Unavailable for
// what may pass, InvalidArgument for wrong settings, and else PermissionDenied.
absl::StatusOr<Credentials> FetchCredentials(const AwsConfig& config, FileSystem* fs, Clock* clock,
                                             Transport* transport, const CancelCheck& cancelled);

}  // namespace tikv::objstore
