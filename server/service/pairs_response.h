// PairsResponse: a response to RawScan, RawBatchScan or RawBatchGet, which have one wire format.
#pragma once

#include <string>
#include <utility>

#include "proto/kvrpcpb.pb.h"
#include "server/storage/raw/encoded_pairs.h"

namespace tikv::server {

// Offers as much of a protobuf message as the services use.  Either part is empty.
struct PairsResponse {
  kvrpcpb::RawScanResponse errors;
  EncodedPairs pairs;

  bool has_region_error() const { return errors.has_region_error(); }
  const errorpb::Error& region_error() const { return errors.region_error(); }
  void set_allocated_region_error(errorpb::Error* error) {
    errors.set_allocated_region_error(error);
  }
  size_t ByteSizeLong() const { return errors.ByteSizeLong() + pairs.bytes().size(); }
  std::string Serialize() && {
    return pairs.size() > 0 ? std::move(pairs).TakeBytes() : errors.SerializeAsString();
  }
};

}  // namespace tikv::server
