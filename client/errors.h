// Why a call has failed, for programs.  Messages are for people, and may change.
#pragma once

#include <absl/status/status.h>

namespace tikv::client {

// For the statuses of all clients.  The conflicts of transactions are kOther here; ErrorOf in
// txn_client.h tells those apart.
enum class FailureCause {
  kNone,              // OK.
  kTimeout,           // A timeout or a deadline has passed.
  kCancelled,         // By a Cancellation, or because the client is closing.
  kUnavailable,       // Connect has found no PD, or a restore or a flashback has closed the range.
  kUndetermined,      // A commit or a swap may or may not take effect, for whatever reason.
  kPermissionDenied,  // The certificate's grant does not allow it.
  kQuotaExceeded,     // The tenant's storage quota is used up.
  kKeyspaceDisabled,
  kReadOnly,         // The cluster is a standby, or a standby has replaced it.
  kTooLarge,         // A key, a value or a transaction.
  kInvalidArgument,  // Including an unknown keyspace, and the wrong API version.
  kForked,           // The client belongs to the parent of this process.
  kOther,
};
FailureCause CauseOf(const absl::Status& status);

}  // namespace tikv::client
