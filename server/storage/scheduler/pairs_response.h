// PairsResponse: a response whose pairs are already encoded.
#pragma once

#include <string>
#include <utility>

#include "proto/kvrpcpb.pb.h"
#include "server/storage/scheduler/encoded_pairs.h"

namespace tikv::server {

// Stands for a `Message`, and offers as much of it as the services use.  Either part is empty.
template <class Message>
struct PairsResponse {
  Message errors;
  EncodedPairs pairs;

  bool has_region_error() const { return errors.has_region_error(); }
  const errorpb::Error& region_error() const { return errors.region_error(); }
  void set_allocated_region_error(errorpb::Error* error) {
    errors.set_allocated_region_error(error);
  }
  void Clear() { *this = {}; }
  size_t ByteSizeLong() const { return errors.ByteSizeLong() + pairs.bytes().size(); }
  std::string Serialize() && {
    return pairs.size() > 0 ? std::move(pairs).TakeBytes() : errors.SerializeAsString();
  }
};

// For RawScan, RawBatchScan and RawBatchGet, which have one wire format.
using RawPairsResponse = PairsResponse<kvrpcpb::RawScanResponse>;

}  // namespace tikv::server
