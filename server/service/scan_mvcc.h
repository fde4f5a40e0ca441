// The debug service's ScanMvcc: the lock, versions and values of each key in a range of the engine.
#pragma once

#include <absl/status/statusor.h>

#include <optional>
#include <string>
#include <vector>

#include "lib/engine/engine.h"
#include "lib/env/executor.h"
#include "lib/rpc/server.h"
#include "proto/debugpb.pb.h"

namespace tikv::server {

// A bounded part of a scan.
struct MvccPage {
  std::vector<debugpb::ScanMvccResponse> keys;
  std::optional<std::string> resume_at;  // nullopt: the range is exhausted.
};

// Up to `limit` keys of [from, to).  Bounds and results are engine keys: 'z' and the memcomparable
// key.  Skips raw data.  DataLoss for a damaged record, ResourceExhausted for a key whose history
// exceeds 64 MiB.
absl::StatusOr<MvccPage> ReadMvccPage(const engine::Reader& engine, const std::string& from,
                                      const std::string& to, uint64_t limit);

// Reads pages on `background`, no faster than the client takes them.  Each page is a snapshot of
// its own, so a stalled client pins nothing.  The engine and runner must outlive the server.
void RegisterScanMvcc(rpc::Server* server, engine::KvEngine* engine, TaskRunner* background);

}  // namespace tikv::server
