#include "pd/meta/mvcc/command.h"

#include <google/protobuf/message_lite.h>

#include "lib/base/bytes.h"
#include "lib/base/status.h"
#include "proto/etcdserverpb.pb.h"

namespace tikv::pd::meta {
namespace {

// The type and the limit share a byte.
constexpr int kLimitShift = 6;
CommandType TypeIn(char byte) { return static_cast<CommandType>(byte & ((1 << kLimitShift) - 1)); }
WorkLimit LimitIn(char byte) {
  return static_cast<WorkLimit>(static_cast<uint8_t>(byte) >> kLimitShift);
}

template <class Request>
bool Parses(std::string_view payload) {
  return Request().ParseFromArray(payload.data(), static_cast<int>(payload.size()));
}

}  // namespace

std::string EncodeCommand(uint64_t request_id, CommandType type,
                          const google::protobuf::MessageLite& request, WorkLimit limit) {
  std::string out;
  out.reserve(9 + request.ByteSizeLong());
  PutBig64(&out, request_id);
  out.push_back(static_cast<char>(static_cast<int>(type) | static_cast<int>(limit) << kLimitShift));
  request.AppendPartialToString(&out);
  return out;
}

bool CanBeApplied(std::string_view command) {
  if (command.size() < 9 || LimitIn(command[8]) > WorkLimit::kLarge) return false;
  const std::string_view payload = command.substr(9);
  switch (TypeIn(command[8])) {
    case CommandType::kPut:
      return Parses<etcdserverpb::PutRequest>(payload);
    case CommandType::kDeleteRange:
      return Parses<etcdserverpb::DeleteRangeRequest>(payload);
    case CommandType::kTxn:
      return Parses<etcdserverpb::TxnRequest>(payload);
    case CommandType::kCompaction:
      return Parses<etcdserverpb::CompactionRequest>(payload);
    case CommandType::kLeaseGrant:
      return Parses<etcdserverpb::LeaseGrantRequest>(payload);
    case CommandType::kLeaseRevoke:
      return Parses<etcdserverpb::LeaseRevokeRequest>(payload);
    case CommandType::kAlarm:
      return Parses<etcdserverpb::AlarmRequest>(payload);
    case CommandType::kMemberUpdate:
      return Parses<etcdserverpb::Member>(payload);
  }
  return false;
}

absl::StatusOr<Command> DecodeCommand(std::string_view bytes) {
  if (bytes.size() < 9)
    return DataLoss("a metadata command of {} bytes is too short", bytes.size());
  if (LimitIn(bytes[8]) > WorkLimit::kLarge) {
    return DataLoss("a metadata command has an unknown limit; it was written by a newer release");
  }
  return Command{GetBig64(bytes), TypeIn(bytes[8]), std::string(bytes.substr(9)),
                 LimitIn(bytes[8])};
}

}  // namespace tikv::pd::meta
