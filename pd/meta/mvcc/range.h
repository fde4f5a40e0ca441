// Range requests on a view.
#pragma once

#include <absl/status/statusor.h>

#include "pd/meta/kv.h"

namespace etcdserverpb {
class Compare;
class RangeRequest;
class RangeResponse;
}  // namespace etcdserverpb

namespace tikv::pd::meta {

class View;

// The response without its header.  `count` covers the whole range, whatever limit and filters.
absl::StatusOr<etcdserverpb::RangeResponse> ExecuteRange(const View& view,
                                                         const etcdserverpb::RangeRequest& request);

// Whether the condition holds for every key of its range.  A single missing key compares as zeros
// and fails every comparison of its value.
absl::StatusOr<bool> Holds(const View& view, const etcdserverpb::Compare& condition);

// Message: etcd's KeyValue, or its namesake in meta_storagepb.
template <class Message>
void ToProto(KeyValue kv, Message* out) {
  out->set_key(std::move(kv.key));
  out->set_value(std::move(kv.value));
  out->set_create_revision(kv.create_revision);
  out->set_mod_revision(kv.mod_revision);
  out->set_version(kv.version);
  out->set_lease(kv.lease);
}

}  // namespace tikv::pd::meta
