// PD's answers, read into a Picture.  Pure.
#pragma once

#include "operator/api/fields.h"
#include "operator/pdapi/picture.h"

namespace tikv_operator::pdapi {

// Each takes the answer for one path below /pd/api/v1 and adds to *picture.  One of another form
// fails the reader.
bool ReadMembers(const api::Reader& answer, Picture* picture);        // members; false: no leader.
void ReadHealth(const api::Reader& answer, Picture* picture);         // health, after members.
void ReadConfig(const api::Reader& answer, Picture* picture);         // config
void ReadStores(const api::Reader& answer, Picture* picture);         // stores
void ReadEvicting(const api::Reader& answer, Picture* picture);       // That scheduler's settings.
void ReadDownPeers(const api::Reader& answer, Picture* picture);      // regions/check/down-peer
void ReadMaintenance(const api::Reader& answer, Picture* picture);    // v2: maintenance
void ReadRegionHealth(const api::Reader& answer, Picture* picture);   // v2: regions/health
void ReadPlacement(const api::Reader& answer, Picture* picture);      // config/placement-status
void ReadRules(const api::Reader& answer, Picture* picture);          // config/placement-rule
void ReadStopObstacles(const api::Reader& answer, Picture* picture);  // stores/ok-to-stop
void ReadLeaderTrouble(const api::Reader& answer, Picture* picture);  // stores/ok-to-stop
void ReadFormat(const api::Reader& answer, Picture* picture);         // cluster/format
void ReadLogPositions(const api::Reader& answer, Picture* picture);   // backup/status
void ReadAccess(const api::Reader& answer, Picture* picture);         // access
void ReadKeyspaces(const api::Reader& answer, Picture* picture);      // v2: keyspaces
void ReadProgress(uint64_t store, const api::Reader& answer, Picture* picture);

}  // namespace tikv_operator::pdapi
