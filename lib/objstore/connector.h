// Connector: opens the ObjectStore at a location.
#pragma once

#include "lib/env/posix/file_system.h"
#include "lib/objstore/aws_config.h"
#include "lib/objstore/credential_cache.h"
#include "lib/objstore/location.h"
#include "lib/objstore/object_store.h"

namespace tikv::objstore {

// One for a process.  It must outlive the stores that it opens, which share its connections and
// credentials.  All locations must be normalized.  Thread-safe.
class Connector {
 public:
  // Reads AWS's configuration files; an error in them fails only what uses S3.  `fs` and `clock`
  // must outlive it.
  Connector(PosixFileSystem* fs, Clock* clock, Environment environment);

  // Does no I/O.  S3 requests are repeated for `retry_for` after a failure that may pass, and end
  // with Cancelled soon after `cancelled` returns true.
  std::unique_ptr<ObjectStore> Open(const Location& location, CancelCheck cancelled,
                                    Duration retry_for = std::chrono::seconds(4));
  // What Open takes it for: with this process's region and endpoint, unless it has its own.
  Location Resolve(Location location) const;
  // Resolves a location that will be sent to stores, and adds this process's credentials if they
  // are fixed keys, since a store could not renew others.  Without `send_credentials`, it removes
  // the location's own.
  absl::Status PrepareForStores(Location* location, bool send_credentials) const;

 private:
  absl::StatusOr<Credentials> Fetch(const CancelCheck& cancelled) const;

  PosixFileSystem* const fs_;
  Clock* const clock_;
  const Environment environment_;
  const absl::StatusOr<AwsConfig> config_;
  const std::unique_ptr<Transport> transport_;
  CredentialCache credentials_;
};

}  // namespace tikv::objstore
