#include "server/storage/scheduler/encoded_pairs.h"

#include <algorithm>
#include <bit>

#include "lib/base/bytes.h"
#include "proto/kvrpcpb.pb.h"

namespace tikv::server {
namespace {

// Field numbers, with the wire type of length-delimited fields.
constexpr char kPairTag = 2 << 3 | 2;
constexpr char kErrorTag = 1 << 3 | 2;
constexpr char kKeyTag = 2 << 3 | 2;
constexpr char kValueTag = 3 << 3 | 2;

// As in protobuf 3, an empty field is left out.
size_t FieldBytes(size_t length) {
  return length == 0 ? 0 : 1 + (std::bit_width(length) + 6) / 7 + length;
}

void AppendHead(char tag, size_t length, std::string* out) {
  out->push_back(tag);
  PutVarint(out, length);
}

void AppendField(char tag, std::string_view bytes, std::string* out) {
  if (bytes.empty()) return;
  AppendHead(tag, bytes.size(), out);
  out->append(bytes);
}

}  // namespace

void EncodedPairs::Add(std::string_view key, std::string_view value) {
  AppendHead(kPairTag, FieldBytes(key.size()) + FieldBytes(value.size()), &bytes_);
  AppendField(kKeyTag, key, &bytes_);
  AppendField(kValueTag, value, &bytes_);
  ++size_;
}

void EncodedPairs::AddError(const kvrpcpb::KeyError& error) {
  const std::string encoded = error.SerializeAsString();
  AppendHead(kPairTag, FieldBytes(encoded.size()), &bytes_);
  AppendField(kErrorTag, encoded, &bytes_);
  ++size_;
}

void EncodedPairs::Expect(size_t count) {
  constexpr size_t kMostBytes = size_t{64} << 10;
  if (size_ == 0) return;
  bytes_.reserve(std::min(kMostBytes, bytes_.size() / size_ * std::min(count, kMostBytes)));
}

}  // namespace tikv::server
