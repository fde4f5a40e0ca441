#include "client/txn/errors.h"

#include <absl/strings/cord.h>

#include "client/driver/refusal.h"
#include "lib/base/status.h"

namespace tikv::client {
namespace {

// The payload holds the TxnError in one byte.  Codes alone would not do: a function given to Run
// may return Aborted or Unknown for reasons of its own.
constexpr char kErrorPayload[] = "tikv.client/TxnError";

absl::StatusCode CodeOf(TxnError error) {
  switch (error) {
    case TxnError::kUndetermined:
      return absl::StatusCode::kUnknown;
    case TxnError::kKeyExists:
      return absl::StatusCode::kAlreadyExists;
    case TxnError::kTooOld:
      return absl::StatusCode::kOutOfRange;
    case TxnError::kTooLarge:
      return absl::StatusCode::kResourceExhausted;
    default:
      return absl::StatusCode::kAborted;
  }
}

absl::Status RolledBack(std::string_view detail) {
  return MakeError(
      TxnError::kRolledBack,
      fmt::format("the transaction was rolled back, because its locks expired or were lost ({})",
                  detail));
}

absl::Status StatusOfAbort(const kvrpcpb::KeyError& error) {
  using protocol::Reasons;
  const std::string& text = error.abort();
  switch (const protocol::Reason reason = protocol::ReasonOf(error, text)) {
    case Reasons::LOCK_LOST:
      return RolledBack(text);
    case Reasons::BELOW_SAFE_POINT:
      return MakeError(TxnError::kTooOld, text);
    case Reasons::REQUEST_TOO_LARGE:
    case Reasons::RESULT_TOO_LARGE:
      return MakeError(TxnError::kTooLarge, text);
    case Reasons::WRONG_API_VERSION:
    case Reasons::WRONG_KEY_MODE:
      return InvalidArgument(
          "{} (transactions need API version 1 without TTL and no keyspace, or API version 2 and a "
          "keyspace)",
          text);
    case Reasons::ENGINE_FAILED:
      return Internal("{}", text);
    default:
      return RefusalFor(reason, text)
          .value_or(InvalidRequest(reason, "the store refused the request: " + text));
  }
}

}  // namespace

absl::Status MakeError(TxnError error, std::string_view message) {
  absl::Status status(CodeOf(error), {message.data(), message.size()});
  // Not from a std::string: clang and g++ give that constructor of Cord different symbols.
  const char code = static_cast<char>(error);
  status.SetPayload(kErrorPayload, absl::Cord(absl::string_view(&code, 1)));
  return status;
}

TxnError ErrorOf(const absl::Status& status) {
  if (status.ok()) return TxnError::kNone;
  const auto payload = status.GetPayload(kErrorPayload);
  return payload && payload->size() == 1 ? static_cast<TxnError>((*payload)[0]) : TxnError::kOther;
}

bool IsRetryable(const absl::Status& status) {
  const TxnError error = ErrorOf(status);
  return error == TxnError::kWriteConflict || error == TxnError::kDeadlock ||
         error == TxnError::kLockWaitTimeout || error == TxnError::kRolledBack;
}

absl::Status Undetermined(uint64_t start_ts, const absl::Status& cause) {
  // That error's own text claims an outcome.
  const std::string_view why = ErrorOf(cause) == TxnError::kRolledBack
                                   ? "a reply was lost, and the retry found no lock"
                                   : Message(cause);
  return MakeError(
      TxnError::kUndetermined,
      fmt::format("undetermined: transaction {} may or may not have committed: {}", start_ts, why));
}

absl::Status KeyExists(std::string_view user_key) {
  return MakeError(TxnError::kKeyExists, fmt::format("key {} already exists", Quoted(user_key)));
}

absl::Status StatusOf(const kvrpcpb::KeyError& error, const KeyCodec& codec) {
  const auto shown = [&](const std::string& key) { return Quoted(codec.User(key)); };
  if (error.has_conflict()) {
    const kvrpcpb::WriteConflict& conflict = error.conflict();
    if (conflict.reason() == kvrpcpb::WriteConflict::SelfRolledBack) {
      return RolledBack("key " + shown(conflict.key()));
    }
    return MakeError(
        TxnError::kWriteConflict,
        fmt::format("write conflict: key {} changed at {}, after the start at {}",
                    shown(conflict.key()), conflict.conflict_commit_ts(), conflict.start_ts()));
  }
  if (error.has_deadlock()) {
    return MakeError(TxnError::kDeadlock,
                     fmt::format("deadlock: key {} is locked by transaction {}, which waits for "
                                 "this one",
                                 shown(error.deadlock().lock_key()), error.deadlock().lock_ts()));
  }
  if (error.has_locked()) {
    return MakeError(TxnError::kLockWaitTimeout,
                     fmt::format("lock wait timeout: key {} is locked by another transaction",
                                 shown(error.locked().key())));
  }
  if (error.has_already_exist()) return KeyExists(codec.User(error.already_exist().key()));
  if (const std::string& text = error.retryable(); !text.empty()) {
    return protocol::ReasonOf(error, text) == protocol::Reasons::LOCK_LOST
               ? RolledBack(text)
               : MakeError(TxnError::kWriteConflict, text);
  }
  if (!error.abort().empty()) return StatusOfAbort(error);
  return Internal("unexpected error from a store: {}", error.ShortDebugString().substr(0, 500));
}

bool IsResultTooLarge(const kvrpcpb::KeyError& error) {
  return !error.abort().empty() &&
         protocol::ReasonOf(error, error.abort()) == protocol::Reasons::RESULT_TOO_LARGE;
}

absl::Status CheckKey(std::string_view key) {
  if (key.empty()) return InvalidArgument("a key must not be empty");
  if (key.size() <= kMaxKeyBytes) return absl::OkStatus();
  return MakeError(TxnError::kTooLarge, fmt::format("a key of {} bytes is too large", key.size()));
}

absl::Status CheckKeys(const std::vector<std::string>& keys) {
  for (const std::string& key : keys) RETURN_IF_ERROR(CheckKey(key));
  return absl::OkStatus();
}

std::string Quoted(std::string_view key) {
  constexpr size_t kMaxShown = 100;
  std::string out = "\"";
  for (const char c : key.substr(0, kMaxShown)) {
    const bool plain = c >= 0x20 && c < 0x7F && c != '\\' && c != '"';
    out += plain ? std::string(1, c) : fmt::format("\\x{:02x}", static_cast<uint8_t>(c));
  }
  return out + (key.size() > kMaxShown ? "\"..." : "\"");
}

}  // namespace tikv::client
