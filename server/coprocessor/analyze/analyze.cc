#include "server/coprocessor/analyze/analyze.h"

#include "lib/base/status.h"
#include "server/coprocessor/exec/plan.h"

namespace tikv::copr {

HandlerOr MakeAnalyzeHandler(std::string_view bytes, const HandlerOptions& options) {
  tipb::AnalyzeReq request;
  RETURN_IF_ERROR(ParsePlan(bytes, options.memory_limit, &request));
  const tipb::AnalyzeType kind = request.tp();
  if (kind == tipb::TypeFullSampling) return MakeRowSampler(request.col_req(), options);
  if (kind == tipb::TypeIndex || kind == tipb::TypeCommonHandle) {
    return MakeIndexAnalyzer(request.idx_req(), kind == tipb::TypeCommonHandle, options);
  }
  return Unimplemented("ANALYZE of kind {} is not supported: set tidb_analyze_version to 2",
                       tipb::AnalyzeType_Name(kind));
}

}  // namespace tikv::copr
