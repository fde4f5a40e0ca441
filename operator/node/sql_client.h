// TiDB over the MySQL protocol.
#pragma once

#include <absl/status/status.h>

#include <string>

namespace tikv_operator::node {

// The real SqlAsRoot (root_password.h).  Thread-safe.  It uses TLS if TiDB offers that, and gives
// up after three seconds in all.
absl::Status RunSqlAsRoot(const std::string& host, const std::string& password,
                          const std::string& statement);

}  // namespace tikv_operator::node
