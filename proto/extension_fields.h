// Reads and writes the fields that extensions.proto adds to the protocol's messages.
#pragma once

#include <google/protobuf/message.h>
#include <google/protobuf/unknown_field_set.h>

#include <cstdint>
#include <string>

#include "proto/extensions.pb.h"

namespace tikv {

// Empty if the sender does not know the extension, or has sent something else under its numbers.
template <class Fields>
Fields ExtensionOf(const google::protobuf::Message& message) {
  Fields fields;
  const auto& unknown = message.GetReflection()->GetUnknownFields(message);
  if (unknown.empty()) return fields;
  std::string bytes;
  unknown.SerializeToString(&bytes);
  if (!fields.ParseFromString(bytes)) fields.Clear();
  fields.DiscardUnknownFields();  // Those of other extensions.
  return fields;
}

inline void Extend(google::protobuf::Message* message, const google::protobuf::Message& fields) {
  message->MergeFromString(fields.SerializeAsString());
}

// For a message that may have the extension already.
inline void ReplaceExtension(google::protobuf::Message* message, const google::protobuf::Message& fields) {
  auto* unknown = message->GetReflection()->MutableUnknownFields(message);
  for (int i = 0; i < fields.GetDescriptor()->field_count(); ++i)
    unknown->DeleteByNumber(fields.GetDescriptor()->field(i)->number());
  Extend(message, fields);
}

// 0 if the request does not name one.
inline uint64_t PrimaryHashIn(const google::protobuf::Message& request) {
  return ExtensionOf<replicapb::PrimaryFields>(request).primary_hash();
}

inline void AddPrimaryHash(google::protobuf::Message* request, uint64_t hash) {
  replicapb::PrimaryFields fields;
  fields.set_primary_hash(hash);
  Extend(request, fields);
}

inline int ClusterFormatIn(const google::protobuf::Message& message) {
  return static_cast<int>(ExtensionOf<replicapb::FormatFields>(message).cluster_format());
}

inline void AddClusterFormat(google::protobuf::Message* message, int format) {
  replicapb::FormatFields fields;
  fields.set_cluster_format(static_cast<uint32_t>(format));
  Extend(message, fields);
}

inline uint32_t KeyKindsIn(const google::protobuf::Message& message) {
  return ExtensionOf<replicapb::KeyKindFields>(message).key_kinds();
}

inline void AddKeyKinds(google::protobuf::Message* message, uint32_t kinds) {
  replicapb::KeyKindFields fields;
  fields.set_key_kinds(kinds);
  Extend(message, fields);
}

}  // namespace tikv
