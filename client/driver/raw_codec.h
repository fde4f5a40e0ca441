// The keys of the raw API as they go over the wire, per API version.
#pragma once

#include "client/driver/key_codec.h"
#include "client/raw_client.h"

namespace tikv::client {

// Keys go bare in V1 and V1TTL.  In V2 they belong to a keyspace; 0 is the default one.
class RawCodec : public KeyCodec {
 public:
  explicit RawCodec(ApiVersion version, uint32_t keyspace = 0)
      : KeyCodec(Mode::kRaw, version == ApiVersion::kV2 ? std::optional(keyspace) : std::nullopt),
        version_(version) {}

  ApiVersion version() const { return version_; }

 private:
  ApiVersion version_;
};

}  // namespace tikv::client
