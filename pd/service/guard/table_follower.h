// TableFollower: keeps a member's Authorizer in step with the access table in its metadata store.
#pragma once

#include <absl/status/status.h>

#include <atomic>
#include <string_view>

#include "lib/access/authorizer.h"
#include "lib/env/clock.h"
#include "pd/meta/store/replicated_store.h"
#include "pd/port/host.h"

namespace tikv::pd::guard {

// A change is in force on a member as soon as that member has applied it.  A damaged grant grants
// nothing, and under a damaged head record nobody has a grant.
//
// With security.member-cn, a member does not trust its table, and serves only members and the
// methods for anyone,
//   - after a start, until the leader has confirmed that it has caught up;
//   - while it enforces, if the last such confirmation is more than 5 s old;
//   - while the cluster awaits recovery, or a store's copy of the table.
// In the first two cases, a member that has a table still serves monitoring under it, since that is
// needed most when there is no quorum.
//
// Thread-safe.  What is passed in must outlive it, and `strand` must stop first.
class TableFollower {
 public:
  // Loads the table.  Before the store starts; `strand` is the store's.
  TableFollower(const Host* host, meta::ReplicatedStore* store, Executor* strand);

  void Start();  // After the store's.
  // Unavailable if the caller must wait until this member trusts its table.
  absl::Status Admit(std::string_view name, access::Audience audience) const;
  // Puts Admit in front of all that is registered so far.
  void Install(rpc::Server* server, http::Router* router) const;

 private:
  enum class State { kMissing, kOpen, kEnforced };

  void Load();
  void Confirm();
  bool Trusted(access::Audience audience) const;

  const Host* const host_;
  meta::ReplicatedStore* const store_;
  Executor* const strand_;
  const bool restarted_;  // It knew its cluster from the start, unlike a member that joins.
  std::atomic<State> state_{State::kMissing};
  std::atomic<bool> caught_up_{false};
  std::atomic<MonotonicTime> confirmed_at_{MonotonicTime()};
};

}  // namespace tikv::pd::guard
