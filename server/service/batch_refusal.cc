#include "server/service/batch_refusal.h"

#include <google/protobuf/io/coded_stream.h>
#include <google/protobuf/wire_format_lite.h>

#include <algorithm>
#include <array>

#include "lib/base/bytes.h"
#include "proto/tikvpb.pb.h"
#include "server/admission/admission_controller.h"

namespace tikv::server {
namespace {

using google::protobuf::internal::WireFormatLite;
using google::protobuf::io::CodedInputStream;
using tikvpb::BatchCommandsRequest;
using Reply = tikvpb::BatchCommandsResponse;

using Cmd = BatchCommandsRequest::Request;

constexpr int kFirst = Cmd::kGet;
constexpr int kLast = Cmd::kPessimisticLock;

// Not what ends a transaction: others wait for its locks.
bool IsRefusable(int field) {
  return (field >= Cmd::kRawGet && field <= Cmd::kRawBatchScan) || field == Cmd::kGet ||
         field == Cmd::kBatchGet || field == Cmd::kScan || field == Cmd::kPrewrite ||
         field == Cmd::kPessimisticLock;
}

uint32_t BytesTag(int field) {
  return WireFormatLite::MakeTag(field, WireFormatLite::WIRETYPE_LENGTH_DELIMITED);
}

void PutBytes(std::string* out, int field, std::string_view bytes) {
  PutVarint(out, BytesTag(field));
  PutLengthPrefixed(out, bytes);
}

// An entry of `responses` by the command's field, for each command the same but for that number.
const std::string& ReplyTo(int command) {
  static const auto replies = [] {
    std::array<std::string, kLast - kFirst + 1> all;
    // All the reasons to reject a message have this text.
    const std::string error = BusyError(Overload::kConcurrency).proto().SerializeAsString();
    std::string response;  // Each of their responses has its region error there.
    PutBytes(&response, kvrpcpb::RawGetResponse::kRegionErrorFieldNumber, error);
    for (int field = kFirst; field <= kLast; ++field) {
      std::string reply;
      PutBytes(&reply, field, response);
      PutBytes(&all[static_cast<size_t>(field - kFirst)], Reply::kResponsesFieldNumber, reply);
    }
    return all;
  }();
  return replies[static_cast<size_t>(command - kFirst)];
}

// The field of the one command that a request holds; 0: none, or not one to refuse.
int SkipRequest(CodedInputStream* in) {
  uint32_t size = 0;
  if (!in->ReadVarint32(&size)) return 0;
  const int begin = in->CurrentPosition();
  const int field = WireFormatLite::GetTagFieldNumber(in->ReadTag());
  const int rest = static_cast<int>(size) - (in->CurrentPosition() - begin);
  return IsRefusable(field) && rest >= 0 && in->Skip(rest) ? field : 0;
}

// Appends the ids as they are, and counts them.
bool ReadIds(CodedInputStream* in, size_t most, std::string* packed, size_t* ids) {
  uint32_t size = 0;
  const void* bytes = nullptr;
  int left = 0;
  if (!in->ReadVarint32(&size)) return false;
  in->GetDirectBufferPointerInline(&bytes, &left);
  if (size > static_cast<uint32_t>(left)) return false;
  const CodedInputStream::Limit limit = in->PushLimit(static_cast<int>(size));
  for (uint64_t id = 0; in->BytesUntilLimit() > 0;) {
    if (++*ids > most || !in->ReadVarint64(&id)) return false;
  }
  in->PopLimit(limit);
  packed->append(static_cast<const char*>(bytes), size);
  return true;
}

}  // namespace

std::optional<std::string> RefuseBatch(std::string_view message, size_t most) {
  CodedInputStream in(reinterpret_cast<const uint8_t*>(message.data()),
                      static_cast<int>(message.size()));
  constexpr size_t kUsualBytes = 8
                                 << 10;  // Holds the refusal of the 128 that clients send at most.
  std::string out, packed;
  out.reserve(std::min(2 * message.size(), kUsualBytes));
  size_t requests = 0, ids = 0;
  while (const uint32_t tag = in.ReadTag()) {
    if (tag == BytesTag(BatchCommandsRequest::kRequestsFieldNumber)) {
      const int command = SkipRequest(&in);
      if (command == 0 || ++requests > most) return std::nullopt;
      out += ReplyTo(command);
    } else if (tag == BytesTag(BatchCommandsRequest::kRequestIdsFieldNumber)) {
      if (!ReadIds(&in, most, &packed, &ids)) return std::nullopt;
    } else if (!WireFormatLite::SkipField(&in, tag)) {
      return std::nullopt;
    }
  }
  if (!in.ConsumedEntireMessage() || ids != requests) return std::nullopt;
  PutBytes(&out, Reply::kRequestIdsFieldNumber, packed);
  return out;
}

}  // namespace tikv::server
