// Holds garbage collection back at a timestamp, under a name and for a limited time.
#pragma once

#include <string>

#include "lib/pdchannel/pd_channel.h"

namespace tikv::client {

// A service safe point in PD.  Callbacks run on the channel's strand.
struct GcHold {
  // Takes, moves or renews the hold.  OutOfRange if GC may have passed `ts`.  Unimplemented if all
  // but `keyspaces` could be done, because PD has no global barriers.
  void Set(uint64_t ts, Duration ttl, Callback<absl::Status> done) const;
  // OK if there is none.
  void Release(Callback<absl::Status> done) const;

  pdchannel::PdChannel* pd;  // Must outlive the calls, which may outlive this object.
  Duration timeout;          // Of each request to PD.
  std::string name;
  bool keyspaces;  // Also a global barrier, for the keyspaces that have their own safe points.
};

}  // namespace tikv::client
