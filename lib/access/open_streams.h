// OpenStreams: the streams that may have to end when their callers lose a right.
#pragma once

#include <absl/functional/function_ref.h>

#include <list>
#include <memory>
#include <vector>

#include "lib/base/mutex.h"
#include "lib/rpc/server.h"

namespace tikv::access {

// Thread-safe.  The streams' handlers share its ownership.
class OpenStreams : public std::enable_shared_from_this<OpenStreams> {
 public:
  // Lists the stream from before `open` runs until its handler is destroyed.  Null if `open`
  // returns null.
  std::unique_ptr<rpc::StreamHandler> Track(
      const rpc::ServerStream& stream,
      absl::FunctionRef<std::unique_ptr<rpc::StreamHandler>()> open);
  std::vector<rpc::ServerStream> List() const;

 private:
  class Handler;

  mutable Mutex mutex_;
  std::list<rpc::ServerStream> streams_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace tikv::access
