// Holds garbage collection back at a timestamp, under a name and for a limited time.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "lib/pdchannel/pd_channel.h"

namespace tikv::client {

// A service safe point in PD.  Callbacks run on the channel's strand.
struct GcHold {
  // Takes, moves or renews the hold.  OutOfRange if GC may have passed `ts`.  Unimplemented if all
  // but `keyspaces` could be done, because PD has no global barriers.  PermissionDenied if the
  // caller may not hold GC.
  void Set(uint64_t ts, Duration ttl, Callback<absl::Status> done) const;
  // OK if there is none.
  void Release(Callback<absl::Status> done) const;

  pdchannel::PdChannel* pd;  // Must outlive the calls, which may outlive this object.
  Duration timeout;          // Of each request to PD.
  std::string name;
  bool keyspaces;  // Also a global barrier, for the keyspaces that have their own safe points.
  // If PD refuses the caller a hold on the whole cluster, a barrier in this keyspace is used.
  std::optional<uint32_t> own_keyspace = std::nullopt;
  // PD has done so.  Copies share it, so that renewals do not fill PD's log with refusals.
  std::shared_ptr<bool> confined = std::make_shared<bool>(false);
};

}  // namespace tikv::client
