// EncodedPairs: the pairs of a read, already in the form in which they are sent.
#pragma once

#include <string>
#include <string_view>
#include <utility>

namespace kvrpcpb {
class KeyError;
}

namespace tikv::server {

// The protobuf encoding of `repeated KvPair` as field 2, which is where the responses to Scan,
// RawScan, RawBatchScan and RawBatchGet have it.  Message objects would cost five allocations a
// pair, more than reading it does.
class EncodedPairs {
 public:
  void Add(std::string_view key, std::string_view value);
  void AddError(const kvrpcpb::KeyError& error);
  // Makes room for `count` pairs that are about as large as those so far, up to a bound.
  void Expect(size_t count);

  size_t size() const { return size_; }
  const std::string& bytes() const { return bytes_; }
  std::string TakeBytes() && { return std::move(bytes_); }

 private:
  std::string bytes_;
  size_t size_ = 0;
};

}  // namespace tikv::server
