// What the parts of tikv-ctl's command line share.
#pragma once

#include <absl/status/statusor.h>

#include <chrono>
#include <memory>
#include <string>
#include <vector>

#include "client/ctl/data_format.h"
#include "client/raw_client.h"
#include "client/txn_client.h"
#include "lib/http/client.h"

namespace tikv::client {

// The global options.
struct Common {
  std::string pd = "127.0.0.1:2379";
  std::string output = "text";
  std::string api_version = "v1";
  double timeout_seconds = 10;
  bool timeout_given = false;
  int connect_timeout_seconds = 0;  // Of the commands that move backups; 0 unless it is given.
  std::string ca, cert, key;

  bool json() const { return output == "json"; }
  ApiVersion api() const;
  std::chrono::milliseconds timeout() const;
  // How long to look for PD, whose address may lead to a dead member at first.  By default, a
  // cluster on this machine gets less than timeout(): it has probably not been started.
  std::chrono::milliseconds connect_timeout() const;
  std::vector<std::string> Endpoints() const;
  // The endpoints as URLs, which they may be already.
  std::vector<std::string> Urls() const;
  http::ClientOptions Http() const;

  ClientOptions ForRaw(const std::string& keyspace) const;
  // `keyspace`: as typed.  Empty means none in API V1, and the default one in V2.
  absl::StatusOr<TxnClientOptions> ForTxn(const std::string& keyspace) const;
  // Adds advice to the status of connecting, if PD did not answer.
  absl::Status Explain(const absl::Status& status) const;

  absl::StatusOr<std::unique_ptr<RawClient>> Connect(const std::string& keyspace = "") const;
  absl::StatusOr<std::shared_ptr<TxnRuntime>> ConnectForTxn(const std::string& keyspace) const;
};

// Whether standard error goes to the same file or pipe as the output, which a note would spoil.
bool ErrorsMixWithOutput();
absl::Status Print(const absl::StatusOr<std::string>& text);
// An output that is not `done` gives an error without a message: all has been said.
absl::Status PrintRaw(const absl::StatusOr<RawOutput>& output, bool json);

}  // namespace tikv::client
