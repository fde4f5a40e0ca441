#include "client/c/convert.h"

#include <absl/strings/cord.h>

#include <cstring>

namespace tikv::client {
namespace {

constexpr char kClosedPayload[] = "tikv.client/Closed";

constexpr std::pair<TxnError, tikv_code> kCodesByError[] = {
    {TxnError::kWriteConflict, TIKV_WRITE_CONFLICT},
    {TxnError::kDeadlock, TIKV_DEADLOCK},
    {TxnError::kLockWaitTimeout, TIKV_LOCK_WAIT_TIMEOUT},
    {TxnError::kRolledBack, TIKV_ROLLED_BACK},
    {TxnError::kKeyExists, TIKV_KEY_EXISTS},
    {TxnError::kTooOld, TIKV_TOO_OLD},
};
constexpr std::pair<FailureCause, tikv_code> kCodesByCause[] = {
    {FailureCause::kTimeout, TIKV_TIMEOUT},
    {FailureCause::kCancelled, TIKV_CANCELLED},
    {FailureCause::kUnavailable, TIKV_UNAVAILABLE},
    {FailureCause::kUndetermined, TIKV_UNDETERMINED},
    {FailureCause::kPermissionDenied, TIKV_PERMISSION_DENIED},
    {FailureCause::kQuotaExceeded, TIKV_QUOTA_EXCEEDED},
    {FailureCause::kKeyspaceDisabled, TIKV_KEYSPACE_DISABLED},
    {FailureCause::kReadOnly, TIKV_READ_ONLY},
    {FailureCause::kTooLarge, TIKV_TOO_LARGE},
    {FailureCause::kInvalidArgument, TIKV_INVALID_ARGUMENT},
    {FailureCause::kForked, TIKV_FORKED},
};

thread_local std::string last_message;

}  // namespace

std::vector<std::string> CopyOf(const tikv_bytes* keys, size_t count) {
  std::vector<std::string> copies;
  copies.reserve(count);
  for (size_t i = 0; i < count; ++i) copies.emplace_back(ViewOf(keys[i]));
  return copies;
}

KeyRange CopyOf(const tikv_range& range) {
  return KeyRange{CopyOf(range.start), CopyOf(range.end)}.Within(
      {CopyOf(range.prefix), EndOfPrefix(ViewOf(range.prefix))});
}

absl::StatusOr<ScanOptions> ScanOf(const tikv_range& range, uint32_t flags) {
  if (flags > (TIKV_SCAN_REVERSE | TIKV_SCAN_KEYS_ONLY))
    return InvalidArgument("unknown flags {:#x}", flags);
  KeyRange keys = CopyOf(range);
  return ScanOptions{std::move(keys.start), std::move(keys.end), (flags & TIKV_SCAN_REVERSE) != 0,
                     (flags & TIKV_SCAN_KEYS_ONLY) != 0};
}

tikv_code CodeFor(const absl::Status& status) {
  if (status.ok()) return TIKV_OK;
  if (status.GetPayload(kClosedPayload)) return TIKV_CLOSED;
  for (const auto& [error, code] : kCodesByError) {
    if (ErrorOf(status) == error) return code;
  }
  for (const auto& [cause, code] : kCodesByCause) {
    if (CauseOf(status) == cause) return code;
  }
  return absl::IsFailedPrecondition(status) ? TIKV_INVALID_STATE : TIKV_OTHER;
}

tikv_code Report(const absl::Status& status) {
  if (!status.ok()) last_message = Message(status);
  return CodeFor(status);
}

absl::Status Closed(std::string_view what) {
  absl::Status status = Cancelled("the {} is closed", what);
  status.SetPayload(kClosedPayload, absl::Cord());
  return status;
}

absl::Status NullHandle() { return InvalidArgument("the object is NULL"); }

}  // namespace tikv::client

using namespace tikv;          // NOLINT: the C functions cannot be inside.
using namespace tikv::client;  // NOLINT

tikv_bytes tikv_str(const char* text) { return {text, text == nullptr ? 0 : std::strlen(text)}; }

const char* tikv_version() { return TIKV_RELEASE; }

bool tikv_is_retryable(tikv_code code) {
  return code >= TIKV_WRITE_CONFLICT && code <= TIKV_ROLLED_BACK;
}

const char* tikv_last_message() { return last_message.c_str(); }
