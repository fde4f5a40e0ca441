#include "lib/rpc/message_reader.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "lib/base/status.h"

namespace tikv::rpc {

absl::Status MessageReader::TakePrefix(std::string_view* chunk, size_t max_bytes) {
  size_t n = std::min(kPrefixBytes - prefix_size_, chunk->size());
  memcpy(prefix_ + prefix_size_, chunk->data(), n);
  prefix_size_ += n;
  chunk->remove_prefix(n);
  if (prefix_size_ < kPrefixBytes) return absl::OkStatus();
  length_ = 0;
  for (size_t i = 1; i < kPrefixBytes; ++i) {
    length_ = length_ << 8 | static_cast<unsigned char>(prefix_[i]);
  }
  if (prefix_[0] != 0 && prefix_[0] != 1) return Internal("bad flag in a message prefix");
  if (length_ > max_bytes) {
    // The text of gRPC in Go, which clients know.
    return ResourceExhausted("grpc: received message larger than max ({} vs. {})", length_,
                             max_bytes);
  }
  return absl::OkStatus();
}

// Grows in steps but never beyond the message: the length is the peer's claim, so memory follows
// what has really arrived.  The steps are counted back from that length, so that no more than a
// third of the message is moved in all.
void MessageReader::Append(std::string_view bytes) {
  size_t needed = buffer_.size() + bytes.size();
  if (needed > buffer_.capacity()) {
    size_t room = length_;
    while (room / 4 >= needed) room /= 4;
    buffer_.reserve(room);
  }
  buffer_.append(bytes);
}

absl::StatusOr<size_t> MessageReader::Feed(std::string_view chunk, size_t max_bytes, Sink sink) {
  const size_t size = chunk.size();
  for (;;) {
    if (prefix_size_ < kPrefixBytes) {
      RETURN_IF_ERROR(TakePrefix(&chunk, max_bytes));
      if (prefix_size_ < kPrefixBytes) break;
    }
    size_t missing = length_ - buffer_.size();
    if (chunk.size() < missing) {
      Append(chunk);
      chunk = {};
      break;
    }
    bool more;
    const bool compressed = prefix_[0] == 1;
    prefix_size_ = 0;
    if (buffer_.empty()) {
      std::string_view message = chunk.substr(0, missing);
      chunk.remove_prefix(missing);
      more = sink(message, nullptr, compressed);
    } else {
      Append(chunk.substr(0, missing));
      chunk.remove_prefix(missing);
      std::string message = std::exchange(buffer_, std::string());
      more = sink(message, &message, compressed);
    }
    if (!more || chunk.empty()) break;
  }
  return size - chunk.size();
}

}  // namespace tikv::rpc
