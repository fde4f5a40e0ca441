// ANALYZE TABLE and ADMIN CHECKSUM TABLE: requests of types 104 and 105.
#pragma once

#include <memory>
#include <string_view>

#include "proto/tipb.pb.h"
#include "server/coprocessor/exec/handler.h"

namespace tikv::copr {

using HandlerOr = absl::StatusOr<std::unique_ptr<Handler>>;

// These fail if the request is malformed or of a kind that is not supported.
HandlerOr MakeAnalyzeHandler(std::string_view request, const HandlerOptions& options);
HandlerOr MakeChecksumHandler(std::string_view request, const HandlerOptions& options);

// The two kinds of ANALYZE: a sample of a table's rows, and a summary of all keys of an index.
HandlerOr MakeRowSampler(const tipb::AnalyzeColumnsReq& request, const HandlerOptions& options);
HandlerOr MakeIndexAnalyzer(const tipb::AnalyzeIndexReq& request, bool common_handle,
                            const HandlerOptions& options);

}  // namespace tikv::copr
