// Connector: opens the ObjectStore at a location.
#pragma once

#include "lib/objstore/folder_store.h"
#include "lib/objstore/s3_store.h"

namespace tikv::objstore {

// Must outlive the stores that it opens.  Thread-safe.
class Connector {
 public:
  // `fs` and `clock` must outlive it.
  Connector(FileSystem* fs, Clock* clock, Environment environment)
      : fs_(fs), aws_(fs, clock, std::move(environment)) {}

  // Does no I/O.  REQUIRES: the location is normalized.
  std::unique_ptr<ObjectStore> Open(const Location& location, CancelCheck cancelled) {
    if (location.has_local()) return NewFolderStore(fs_, location.local().path());
    return NewS3Store(&aws_, location.s3(), std::move(cancelled));
  }
  const AwsClient& aws() const { return aws_; }

 private:
  FileSystem* const fs_;
  AwsClient aws_;
};

}  // namespace tikv::objstore
