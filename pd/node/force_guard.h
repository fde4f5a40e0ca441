// Guards against common mistakes with force-new-cluster.
#pragma once

#include <absl/status/statusor.h>

#include <memory>
#include <string>

#include "lib/env/clock.h"
#include "lib/env/executor.h"
#include "lib/env/file_system.h"
#include "lib/rpc/server.h"
#include "pd/meta/store/storage.h"
#include "pd/node/config.h"

namespace tikv::pd {

// Forcing a member whose cluster lives on splits the cluster in two. Two rules limit the risk:
//  1. The setting acts only at the first start that has it. That start leaves a marker file in the
//     data directory, which the next start without the setting removes.
//  2. Even then the member first asks the others, and does not force when they make a quorum with
//     it, when one of them has dropped it, when one is about to force too, or when one is
//     running but refuses to talk (PERMISSION_DENIED, or a failed TLS handshake).
// Members behind a network partition look dead, so the first start can still split the cluster.
// Not thread-safe; used while the member starts.
class ForceGuard {
 public:
  // The arguments must outlive this object.
  ForceGuard(const NodeConfig& config, FileSystem* fs, Executor* timers, rpc::TlsFiles tls);

  // Forces a new cluster if the configuration asks for it and the rules allow it. Returns a warning
  // for the log, "" without the setting. Call it before an empty `storage` is initialized. May
  // block for seconds, and listens on the peer URLs from then until this object is destroyed.
  // `clock` and `nonce` are for ForcedRecords.
  absl::StatusOr<std::string> Apply(meta::Storage* storage, Clock* clock, uint64_t nonce);

 private:
  // Why not to force; `reason` is "" when nothing speaks against it.
  struct Objection {
    std::string reason;
    bool cluster_lives = false;
  };

  absl::Status AnswerPeers(const meta::Identity& self);
  Objection AskPeers(meta::Storage* storage) const;
  absl::Status Mark() const;

  const NodeConfig& config_;
  FileSystem* const fs_;
  Executor* const timers_;
  const rpc::TlsFiles tls_;
  const std::string marker_;
  std::unique_ptr<rpc::Server> server_;
};

}  // namespace tikv::pd
