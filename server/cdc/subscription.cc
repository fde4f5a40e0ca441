#include "server/cdc/subscription.h"

#include <fmt/core.h>

#include "protocol/reason.h"

namespace tikv::server::cdc {

cdcpb::Error NotLeader(RegionId region) {
  cdcpb::Error error;
  error.mutable_not_leader()->set_region_id(region.value);
  return error;
}

cdcpb::Error RegionNotFound(RegionId region) {
  cdcpb::Error error;
  error.mutable_region_not_found()->set_region_id(region.value);
  return error;
}

cdcpb::Error EpochNotMatch() {
  cdcpb::Error error;
  error.mutable_epoch_not_match();
  return error;
}

cdcpb::Error Busy(std::string_view reason) {
  cdcpb::Error error;
  error.mutable_server_is_busy()->set_reason(std::string(reason));
  return error;
}

cdcpb::Error Congested(RegionId region) {
  cdcpb::Error error;
  error.mutable_congested()->set_region_id(region.value);
  return error;
}

cdcpb::Error Refused(std::string reason) {
  cdcpb::Error error;
  error.mutable_compatibility()->set_required_version(std::move(reason));
  return error;
}

cdcpb::Error BelowSafePoint(uint64_t ts, uint64_t safe_point) {
  cdcpb::Error error = Refused(fmt::format(
      "timestamp {} is below the GC safe point {}: changes after it may have been collected", ts,
      safe_point));
  protocol::DeclareReason(&error, protocol::Reasons::BELOW_SAFE_POINT);
  return error;
}

}  // namespace tikv::server::cdc
