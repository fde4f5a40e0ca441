// How RangeWalk makes the raw calls on ranges; see there.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "client/driver/methods.h"
#include "client/driver/range_walk.h"
#include "client/raw_client.h"

namespace tikv::client {

// Up to `limit` pairs, as wire keys.
struct ScanWalker {
  using Method = RawScanMethod;
  using Output = std::vector<KeyValue>;
  uint32_t limit;
  bool key_only, reverse;
  std::string cf;
  Output output;

  kvrpcpb::RawScanRequest Build(const KeyRange& part) const {
    kvrpcpb::RawScanRequest request;
    request.set_start_key(reverse ? part.end : part.start);
    // Upstream stores take an empty start for the smallest key, even in a reverse scan.
    constexpr size_t kAboveMaxKeyBytes = (8 << 10) + 1;
    if (reverse && part.end.empty()) request.set_start_key(std::string(kAboveMaxKeyBytes, '\xff'));
    request.set_end_key(reverse ? part.start : part.end);
    request.set_limit(limit - static_cast<uint32_t>(output.size()));
    request.set_key_only(key_only);
    request.set_reverse(reverse);
    request.set_cf(cf);
    return request;
  }
  bool Take(kvrpcpb::RawScanResponse* response) {
    for (auto& pair : *response->mutable_kvs()) {
      output.emplace_back(std::move(*pair.mutable_key()), std::move(*pair.mutable_value()));
    }
    return output.size() < limit;
  }
};

// Deletes all of it.
struct DeleteWalker {
  using Method = RawDeleteRangeMethod;
  struct Output {};
  std::string cf;
  Output output;

  kvrpcpb::RawDeleteRangeRequest Build(const KeyRange& part) const {
    kvrpcpb::RawDeleteRangeRequest request;
    request.set_start_key(part.start);
    request.set_end_key(part.end);
    request.set_cf(cf);
    return request;
  }
  bool Take(kvrpcpb::RawDeleteRangeResponse*) { return true; }
};

// Sums up all of it.
struct ChecksumWalker {
  using Method = RawChecksumMethod;
  using Output = RawChecksum;
  Output output;

  kvrpcpb::RawChecksumRequest Build(const KeyRange& part) const {
    kvrpcpb::RawChecksumRequest request;
    request.set_algorithm(kvrpcpb::Crc64_Xor);
    auto* range = request.add_ranges();
    range->set_start_key(part.start);
    range->set_end_key(part.end);
    return request;
  }
  bool Take(kvrpcpb::RawChecksumResponse* response) {
    output.crc64_xor ^= response->checksum();
    output.total_kvs += response->total_kvs();
    output.total_bytes += response->total_bytes();
    return true;
  }
};

}  // namespace tikv::client
