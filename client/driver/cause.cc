#include "client/driver/client_thread.h"
#include "client/errors.h"
#include "client/txn_client.h"
#include "protocol/reason.h"

namespace tikv::client {
namespace {

FailureCause CauseOfCode(absl::StatusCode code) {
  switch (code) {
    case absl::StatusCode::kOk:
      return FailureCause::kNone;
    case absl::StatusCode::kDeadlineExceeded:
      return FailureCause::kTimeout;
    case absl::StatusCode::kCancelled:
      return FailureCause::kCancelled;
    case absl::StatusCode::kUnavailable:
      return FailureCause::kUnavailable;
    case absl::StatusCode::kPermissionDenied:
      return FailureCause::kPermissionDenied;
    case absl::StatusCode::kInvalidArgument:
    case absl::StatusCode::kNotFound:
      return FailureCause::kInvalidArgument;
    default:
      return FailureCause::kOther;
  }
}

}  // namespace

FailureCause CauseOf(const absl::Status& status) {
  using protocol::Reasons;
  if (ErrorOf(status) == TxnError::kUndetermined) return FailureCause::kUndetermined;
  if (ErrorOf(status) == TxnError::kTooLarge) return FailureCause::kTooLarge;
  if (IsForkError(status)) return FailureCause::kForked;
  switch (protocol::DeclaredReason(status)) {
    case Reasons::OUTCOME_UNKNOWN:
      return FailureCause::kUndetermined;
    case Reasons::QUOTA_EXCEEDED:
      return FailureCause::kQuotaExceeded;
    case Reasons::KEYSPACE_CLOSED:
      return FailureCause::kKeyspaceDisabled;
    case Reasons::READ_ONLY:
      return FailureCause::kReadOnly;
    case Reasons::TEMPORARY:
      return FailureCause::kUnavailable;
    case Reasons::ENGINE_FAILED:
      return FailureCause::kOther;
    case Reasons::REQUEST_TOO_LARGE:
    case Reasons::RESULT_TOO_LARGE:
      return FailureCause::kTooLarge;
    default:
      return CauseOfCode(status.code());
  }
}

}  // namespace tikv::client
