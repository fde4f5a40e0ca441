// A tenant's view of the log of range changes, whose records hold user keys.
#pragma once

#include "proto/etcdserverpb.pb.h"
#include "protocol/grants.h"

namespace tikv::pd::etcd {

// Cuts each record in the transaction's top-level ranges down to the granted transactional keys.
// A damaged record stays, without its value.  `rights` may be null.
void KeepOwnRangeChanges(const protocol::Rights* rights, etcdserverpb::TxnResponse* response);

}  // namespace tikv::pd::etcd
