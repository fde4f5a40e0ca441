// The [security.encryption] section of both servers.
#pragma once

#include <absl/status/status.h>

#include <string>
#include <vector>

#include "lib/config/key_table.h"
#include "lib/config/visitor.h"
#include "lib/encryption/crypto.h"

namespace tikv::encryption {

// Where a master key comes from.
struct MasterKeyConfig {
  std::string type = "plaintext";  // Which means that there is none.
  std::string path;

  void Visit(config::Visitor& v);
};

// A plain value.
struct Config {
  std::string data_encryption_method = "plaintext";
  Duration data_key_rotation_period = std::chrono::hours(7 * 24);
  MasterKeyConfig master_key;
  MasterKeyConfig previous_master_key;

  void Visit(config::Visitor& v);
  static std::vector<config::KeyRule> KeyRules();
  absl::Status Validate() const;
  Method method() const;
};

}  // namespace tikv::encryption
