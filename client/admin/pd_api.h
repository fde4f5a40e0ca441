// Calls to PD's REST API, and tolerant access to its JSON.
#pragma once

#include <absl/functional/function_ref.h>
#include <absl/status/statusor.h>

#include <atomic>
#include <chrono>
#include <memory>
#include <nlohmann/json_fwd.hpp>
#include <string>
#include <vector>

#include "client/admin/printable.h"
#include "lib/env/threads.h"
#include "lib/http/client.h"

namespace tikv::client {

// A plain value; what it was made from must outlive it.
struct PdApi {
  using Fetch = std::function<absl::StatusOr<http::Response>(http::ClientRequest)>;

  PdApi(http::Client* client, std::vector<std::string> members, std::chrono::milliseconds limit);
  PdApi(Fetch send, Threads* waits, std::vector<std::string> members,
        std::chrono::milliseconds limit)
      : fetch(std::move(send)), threads(waits), urls(std::move(members)), timeout(limit) {}

  // Asks one member after another until one answers, and gives its JSON.  A status other than 200
  // is an error with PD's text.  `body` may be null.  A change that may have been made is not sent
  // again: the result is Unknown, which nobody retries, with the reason OUTCOME_UNKNOWN.
  absl::StatusOr<nlohmann::json> Call(const std::string& method, const std::string& path,
                                      const nlohmann::json& body) const;
  absl::StatusOr<nlohmann::json> Read(const std::string& path) const;
  // Calls, and gives what to print: PD's confirmation, or {"ok": true}.
  absl::StatusOr<std::string> Change(const std::string& method, const std::string& path,
                                     const nlohmann::json& body, bool as_json) const;

  Fetch fetch;
  Threads* threads;
  std::vector<std::string> urls;
  std::chrono::milliseconds timeout;
  // For a caller whose changes all do no harm when they are made twice: those are sent again too.
  bool changes_are_idempotent = false;
  // The index in `urls` of the member that answered last, which is asked first.  Copies share it.
  std::shared_ptr<std::atomic<size_t>> preferred = std::make_shared<std::atomic<size_t>>(0);
};

// For an answer other than 200: PermissionDenied for 403, Aborted for the reason TAKEN_OVER, and
// else FailedPrecondition.
absl::Status RefusalOf(const http::Response& response);
bool PdAnswered(const absl::Status& status, int http_status);

// Returns the first other result, or the last one after `limit`.
absl::Status RetryWhileUnavailable(Threads* threads, Duration limit,
                                   absl::FunctionRef<absl::Status()> attempt);

// The member `name` of an object; null if there is none, or if `object` is something else.
const nlohmann::json& MemberOf(const nlohmann::json& object, const char* name);
// The same as an unsigned number; 0 if it is none.
uint64_t NumberAt(const nlohmann::json& object, const char* name);
// The same as a string; "" if it is none.
std::string TextAt(const nlohmann::json& object, const char* name);
// The elements of an array, with commas between them.
std::string ListOf(const nlohmann::json& values);
// A value for a table: a string without quotes, "-" for null.
std::string CellOf(const nlohmann::json& value);
// Indented, with a final newline.
std::string Indented(const nlohmann::json& value);

}  // namespace tikv::client
