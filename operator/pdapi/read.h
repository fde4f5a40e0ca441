// PD's answers, read into a Picture.  Pure.
#pragma once

#include <absl/status/status.h>

#include "operator/api/fields.h"
#include "operator/pdapi/picture.h"

namespace tikv_operator::pdapi {

// Each takes the JSON of one path below /pd/api/v1 and adds to *picture.  InvalidArgument when it
// has another form.
absl::Status ReadMembers(const api::Json& json,
                         Picture* picture);  // members; Unavailable: no leader.
absl::Status ReadHealth(const api::Json& json, Picture* picture);     // health, after members.
absl::Status ReadConfig(const api::Json& json, Picture* picture);     // config
absl::Status ReadStores(const api::Json& json, Picture* picture);     // stores
absl::Status ReadEvicting(const api::Json& json, Picture* picture);   // That scheduler's settings.
absl::Status ReadDownPeers(const api::Json& json, Picture* picture);  // regions/check/down-peer
absl::Status ReadMaintenance(const api::Json& json, Picture* picture);    // v2: maintenance
absl::Status ReadRegionHealth(const api::Json& json, Picture* picture);   // v2: regions/health
absl::Status ReadPlacement(const api::Json& json, Picture* picture);      // config/placement-status
absl::Status ReadRules(const api::Json& json, Picture* picture);          // config/placement-rule
absl::Status ReadStopObstacles(const api::Json& json, Picture* picture);  // stores/ok-to-stop
absl::Status ReadFormat(const api::Json& json, Picture* picture);         // cluster/format
absl::Status ReadProgress(const api::Json& json, uint64_t store, Picture* picture);

}  // namespace tikv_operator::pdapi
