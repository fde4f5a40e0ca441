// Who this store is, and how a cluster begins.
#pragma once

#include <absl/status/statusor.h>

#include <optional>
#include <string>

#include "lib/base/callback.h"
#include "lib/base/strong_id.h"
#include "lib/config/expected_identity.h"
#include "lib/encryption/key_ring.h"
#include "lib/engine/engine.h"
#include "proto/metapb.pb.h"
#include "server/pdclient/pd_client.h"
#include "server/storage/raw/raw_codec.h"

namespace tikv::server {

// Kept in the data folder (StoreIdent), written once.
struct StoreIdentity {
  ClusterId cluster;
  StoreId store;
  ApiVersion api = ApiVersion::kV1;
};

// nullopt if the engine has none yet.
absl::StatusOr<std::optional<StoreIdentity>> ReadIdentity(const engine::Reader& engine);

// The identity in the engine directory of a store that is not running; empty when it has none.
// Changes no file.
absl::StatusOr<config::DataIdentity> PeekIdentity(const std::string& engine_dir,
                                                  encryption::KeyRing* keys);

// Reads the folder's identity, or takes a new id from PD and writes it.  FailedPrecondition, in
// one sentence, when the folder belongs to another cluster or was created in another mode.
// `done` runs inside the call or where PD's callbacks do; everything given must live until then.
void LoadOrCreateIdentity(engine::KvEngine* engine, PdClient* pd, ApiVersion api,
                          const std::string& data_dir,
                          Callback<absl::StatusOr<StoreIdentity>> done);

// Makes the cluster's first region here, unless PD knows the cluster already.  A crash in between
// is continued by the next call: the region is written and marked before PD hears of it, and
// dropped again when another store was first.  Call before raftstore recovers; as above.
void BootstrapCluster(engine::KvEngine* engine, PdClient* pd, const metapb::Store& store,
                      Callback<absl::Status> done);

}  // namespace tikv::server
