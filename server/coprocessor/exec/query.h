// Queries: requests of type 103, whose plan is a tipb.DAGRequest.
#pragma once

#include <memory>
#include <string_view>

#include "server/coprocessor/exec/handler.h"

namespace tikv::copr {

// Fails if the plan is malformed or needs something that is not supported.  The reply is a
// tipb.SelectResponse, which carries the errors of evaluation.
absl::StatusOr<std::unique_ptr<Handler>> MakeQueryHandler(std::string_view plan,
                                                          const HandlerOptions& options);

}  // namespace tikv::copr
