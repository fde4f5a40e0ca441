// For tests and fuzzers of Inflater.
#pragma once

#include "lib/base/status.h"
#include "lib/rpc/gzip.h"

namespace tikv::rpc {

inline absl::StatusOr<std::string> Gunzip(std::string compressed, const InflateLimits& limits) {
  Inflater inflater(std::move(compressed), limits);
  for (;;) {
    ASSIGN_OR_RETURN(bool done, inflater.Step(limits.max_bytes));
    if (done) return inflater.TakeOutput();
  }
}

}  // namespace tikv::rpc
