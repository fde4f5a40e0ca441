#include "server/backup/external_storage.h"

#include "lib/base/check.h"
#include "lib/base/status.h"
#include "protocol/backup.h"
#include "protocol/reason.h"

namespace tikv::server {

AllowedStorage::AllowedStorage(objstore::Connector* connector,
                               const std::vector<std::string>& allowed_urls)
    : connector_(connector) {
  for (const std::string& url : allowed_urls) {
    const auto location = objstore::ParseLocation(url);
    CHECK_OK(location);
    allowed_.push_back(connector->Resolve(*location));
  }
}

absl::StatusOr<std::unique_ptr<objstore::ObjectStore>> AllowedStorage::Open(
    const objstore::Location& requested, CancelCheck cancelled) const {
  ASSIGN_OR_RETURN(const objstore::Location named, objstore::Normalize(requested));
  const objstore::Location location = connector_->Resolve(named);
  // A client's credentials go only where the client meant them to.
  if (!named.s3().access_key().empty() && named.s3().endpoint() != location.s3().endpoint()) {
    return PermissionDenied(
        "this store's default S3 endpoint is {}, so a request with credentials must name its "
        "endpoint",
        location.s3().endpoint());
  }
  for (const objstore::Location& allowed : allowed_) {
    if (objstore::Contains(allowed, location))
      return connector_->Open(location, std::move(cancelled));
  }
  return PermissionDenied("{} is not within backup.allowed-locations of this store's configuration",
                          objstore::Describe(location));
}

absl::StatusOr<std::optional<encryption::KeyStream>> FileCipher(const backup::CipherInfo& cipher,
                                                                std::string_view iv) {
  if (!encryptionpb::EncryptionMethod_IsValid(cipher.cipher_type()))
    return InvalidArgument("unknown encryption method");
  if (cipher.cipher_type() <= encryptionpb::PLAINTEXT) return std::nullopt;
  return encryption::KeyStream::Create(static_cast<encryption::Method>(cipher.cipher_type()),
                                       cipher.cipher_key(), iv);
}

namespace {

// Returns the error's text.
std::string DeclareFailure(const absl::Status& status, google::protobuf::Message* error) {
  const bool temporary = absl::IsUnavailable(status) || absl::IsCancelled(status);
  protocol::DeclareReason(error,
                          temporary ? protocol::Reasons::TEMPORARY : protocol::Reasons::OTHER);
  std::string_view prefix = temporary ? protocol::kTemporaryPrefix : "";
  if (absl::IsPermissionDenied(status)) prefix = "PermissionDenied: ";
  return std::string(prefix).append(Message(status));
}

}  // namespace

void SetBackupError(const absl::Status& status, backup::Error* error) {
  error->set_msg(DeclareFailure(status, error));
}

void SetBackupError(const absl::Status& status, import_sstpb::Error* error) {
  error->set_message(DeclareFailure(status, error));
}

void RateLimiter::SetRate(uint64_t bytes_per_second) {
  const MutexLock lock(&mutex_);
  pacer_.SetRate(bytes_per_second);
}

absl::Status RateLimiter::Wait(size_t bytes, const CancelCheck& cancelled) {
  Duration wait;
  {
    const MutexLock lock(&mutex_);
    wait = pacer_.Reserve(bytes, clock_->Now());
  }
  return SleepUnless(cancelled, wait);
}

}  // namespace tikv::server
