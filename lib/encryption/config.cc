#include "lib/encryption/config.h"

#include <algorithm>
#include <array>

#include "lib/base/status.h"

namespace tikv::encryption {
namespace {

// In the order of Method.
constexpr std::array<std::string_view, 5> kMethodNames = {"plaintext", "aes128-ctr", "aes192-ctr",
                                                          "aes256-ctr", "sm4-ctr"};

}  // namespace

void MasterKeyConfig::Visit(config::Visitor& v) {
  v.Field("type", type, {.one_of = {"plaintext", "file", "kms"}, .aliases = {{"", "plaintext"}}});
  v.Field("path", path);
}

void Config::Visit(config::Visitor& v) {
  v.Field("data-encryption-method", data_encryption_method,
          {.one_of = {kMethodNames.begin(), kMethodNames.end()}, .aliases = {{"", "plaintext"}}});
  v.Field("data-key-rotation-period", data_key_rotation_period);
  v.Section("master-key", master_key);
  v.Section("previous-master-key", previous_master_key);
}

std::vector<config::KeyRule> Config::KeyRules() {
  using config::NoEffect, config::Works;
  return {
      Works("security.encryption.data-encryption-method",
            "for new files: plaintext, aes128-ctr, aes192-ctr, aes256-ctr or sm4-ctr"),
      Works("security.encryption.data-key-rotation-period",
            "age of the data key at which new files get another one"),
      Works("security.encryption.{master-key,previous-master-key}.type",
            "file, or plaintext for none; kms is not supported"),
      Works("security.encryption.master-key.path", "file with the master key, as 64 hex digits"),
      Works("security.encryption.previous-master-key.path",
            "file with the master key that is being replaced"),
      NoEffect("security.encryption.{master-key,previous-master-key}.{key-id,region,endpoint,"
               "vendor,aws,azure,gcp}",
               "master keys cannot come from a KMS", {""}),
      NoEffect("security.encryption.{enable-file-dictionary-log,file-dictionary-rewrite-threshold}",
               "there is no file dictionary: each file names its own key"),
  };
}

absl::Status Config::Validate() const {
  if (method() == Method::kPlaintext) return absl::OkStatus();
  if (master_key.type == "kms" || previous_master_key.type == "kms") {
    return InvalidArgument(
        "security.encryption: master keys from a KMS are not supported; use type = \"file\"");
  }
  if (master_key.type != "file" || master_key.path.empty()) {
    return InvalidArgument(
        "security.encryption.data-encryption-method needs a master-key with type = \"file\" and a "
        "path");
  }
  if (data_key_rotation_period < std::chrono::seconds(1)) {
    return InvalidArgument("security.encryption.data-key-rotation-period must be at least 1s");
  }
  return absl::OkStatus();
}

Method Config::method() const {
  return static_cast<Method>(std::ranges::find(kMethodNames, data_encryption_method) -
                             kMethodNames.begin() + 1);
}

}  // namespace tikv::encryption
