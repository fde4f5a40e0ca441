#include "lib/objstore/connector.h"

#include "lib/base/status.h"
#include "lib/env/posix/shared_folder.h"
#include "lib/objstore/credential_fetch.h"
#include "lib/objstore/folder_store.h"
#include "lib/objstore/s3_store.h"

namespace tikv::objstore {

Connector::Connector(PosixFileSystem* fs, Clock* clock, Environment environment)
    : fs_(fs),
      clock_(clock),
      environment_(std::move(environment)),
      config_(AwsConfig::Load(fs, environment_)),
      transport_(NewCurlTransport(config_.ok() ? config_->Network() : TransportOptions())),
      credentials_(clock, std::bind_front(&Connector::Fetch, this)) {}

std::unique_ptr<ObjectStore> Connector::Open(const Location& location, CancelCheck cancelled,
                                             Duration retry_for) {
  if (location.has_local()) {
    const std::string& root = location.local().path();
    return NewFolderStore(fs_, root, [root](const std::string& path) {
      // Making a location in /tmp does not open it to everybody.
      if (path.size() > root.size() || !IsStickyFolder(DirName(path))) ShareLikeParent(path);
    });
  }
  const S3Context context{clock_, transport_.get(), &credentials_, config_.status()};
  return NewS3Store(
      std::make_unique<S3Client>(context, Resolve(location).s3(), std::move(cancelled), retry_for));
}

Location Connector::Resolve(Location location) const {
  if (!location.has_s3() || !config_.ok()) return location;
  backup::S3* s3 = location.mutable_s3();
  if (s3->region().empty()) s3->set_region(config_->Region());
  if (s3->endpoint().empty()) s3->set_endpoint(config_->s3_endpoint());
  return location;
}

absl::Status Connector::PrepareForStores(Location* location, bool send_credentials) const {
  if (!location->has_s3()) return absl::OkStatus();
  RETURN_IF_ERROR(config_.status());
  *location = Resolve(*location);
  backup::S3* s3 = location->mutable_s3();
  Credentials sent;
  if (send_credentials) {
    if (!s3->access_key().empty()) return absl::OkStatus();
    ASSIGN_OR_RETURN(const CredentialPlan plan, ChooseCredentials(*config_));
    const auto* keys = std::get_if<Credentials>(&plan.source);
    if (keys != nullptr && plan.roles.empty()) sent = *keys;
  }
  s3->set_access_key(sent.access_key);
  s3->set_secret_access_key(sent.secret_key);
  s3->set_session_token(sent.session_token);
  return absl::OkStatus();
}

// The files are read anew, since the keys in them may have been rotated.
absl::StatusOr<Credentials> Connector::Fetch(const CancelCheck& cancelled) const {
  ASSIGN_OR_RETURN(const AwsConfig config, AwsConfig::Load(fs_, environment_));
  return FetchCredentials(config, fs_, clock_, transport_.get(), cancelled);
}

}  // namespace tikv::objstore
