// The checks that every request passes before storage sees it, in this order: cluster id, API
// version, shape of the keys, deadline.
#pragma once

#include <absl/status/status.h>

#include <cstdint>
#include <span>
#include <string_view>

#include "lib/base/strong_id.h"
#include "lib/env/clock.h"
#include "proto/kvrpcpb.pb.h"
#include "server/port/request_header.h"
#include "server/port/seen_key_kinds.h"
#include "server/storage/raw/raw_codec.h"
#include "server/storage/scheduler/storage_error.h"

namespace tikv::server {

// What a store does about the kinds of keys that are written.
struct KeyKindPolicy {
  uint32_t refused = 0;          // Bits of protocol::KeyKind.
  SeenKeyKinds* seen = nullptr;  // Null: they are not noted.
};

// Thread-safe.  `clock` and `kinds.seen` must outlive it.
class RequestGate {
 public:
  RequestGate(ClusterId cluster, ApiVersion storage, Clock* clock, KeyKindPolicy kinds = {})
      : cluster_(cluster), storage_(storage), clock_(clock), kinds_(kinds) {}

  // InvalidArgument for another cluster's request; it fails the call (and a batch's whole stream),
  // because nothing on this connection can be right.  0 is not checked.  The text must never hold
  // "mismatch cluster id": client-go ends its process on it.
  absl::Status CheckCluster(const kvrpcpb::Context& context) const;

  // For raw requests.  V1TTL stores are addressed as V1; V2 keys begin with 'r' and a keyspace.
  StorageError CheckRaw(std::string_view command, const kvrpcpb::Context& context) const;
  StorageError CheckRawKey(std::string_view command, std::string_view key) const;
  // Both ends of a range; in V2 neither may be open, and the end may be the first key after 'r'.
  StorageError CheckRawRange(std::string_view command, std::string_view start,
                             std::string_view end) const;
  // For transactional requests.  V1TTL stores take none; V2 keys begin with 'x' and a keyspace, but
  // for TiDB's ('m', 't'), which come as V1.
  StorageError CheckTxn(std::string_view command, const kvrpcpb::Context& context,
                        std::span<const std::string_view> keys) const;
  // A range to be deleted must hold no raw keys, where the API version tells them apart.
  StorageError CheckTxnRange(std::string_view command, std::string_view start,
                             std::string_view end) const;

  // For requests that add keys.  These refuse the kind, or else note it.
  StorageError AdmitKind(protocol::KeyKind kind) const;
  StorageError AdmitRawKey(std::string_view key) const;

  // `trace` as in RequestHeader.
  RequestHeader Header(const kvrpcpb::Context& context, RequestTrace* trace = nullptr) const;

  ApiVersion storage_version() const { return storage_; }
  bool HasLookalikes() const {
    return kinds_.seen != nullptr && kinds_.seen->Has(protocol::kLookalikeKeys);
  }

 private:
  const ClusterId cluster_;
  const ApiVersion storage_;
  Clock* const clock_;
  const KeyKindPolicy kinds_;
};

}  // namespace tikv::server
