// How PD tells stores which of them are in the disaster recovery (DR) site.
#pragma once

#include <google/protobuf/unknown_field_set.h>

#include <cstdint>
#include <vector>

#include "proto/replication_modepb.pb.h"

namespace tikv::pdchannel {

// TiKV's stores look labels up by themselves, so the protocol has no field for this list.
// All other stores are in `available_stores`.
inline constexpr int kDrStoresField = 2000;

inline void AddDrStore(uint64_t store, replication_modepb::DRAutoSync* status) {
  status->GetReflection()->MutableUnknownFields(status)->AddVarint(kDrStoresField, store);
}

inline std::vector<uint64_t> DrStoresOf(const replication_modepb::DRAutoSync& status) {
  const auto& fields = status.GetReflection()->GetUnknownFields(status);
  std::vector<uint64_t> stores;
  for (int i = 0; i < fields.field_count(); ++i) {
    const google::protobuf::UnknownField& field = fields.field(i);
    if (field.number() == kDrStoresField &&
        field.type() == google::protobuf::UnknownField::TYPE_VARINT) {
      stores.push_back(field.varint());
    }
  }
  return stores;
}

}  // namespace tikv::pdchannel
