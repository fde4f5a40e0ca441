// One member of PD in memory and in simulated time: what the targets of its services feed.
#pragma once

#include <absl/status/status.h>
#include <google/protobuf/message.h>

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "e2e/fuzz/input.h"
#include "e2e/fuzz/wire.h"
#include "lib/http/message.h"

namespace tikv::fuzz {

// pd-server's code from its services down to the files.  Leads when it is made.  A member that ends
// by itself stops the process.
class PdWorld {
 public:
  // `guarded`: it applies the access table, and calls come from a member.
  explicit PdWorld(bool guarded = false);
  ~PdWorld();
  PdWorld(const PdWorld&) = delete;
  PdWorld& operator=(const PdWorld&) = delete;

  // As by a first store: store 1 at "s:20160", which leads region 2 with peer 3.
  void Bootstrap();
  uint64_t cluster_id() const;
  // Later gRPC calls come from this certificate name; "" is the member again.
  void ActAs(std::string_view name) { caller_ = name; }

  // What came of a call; without a status the server had not ended it when it was given up.
  struct Outcome {
    std::vector<std::string> messages;
    std::optional<absl::Status> status;
  };
  // Sends the messages and no more, then lets time pass until the server ends the call, for half a
  // minute at most.
  Outcome Call(std::string_view path, std::vector<std::string> messages);
  // CHECKs that it succeeds.
  void Ask(std::string_view path, const google::protobuf::Message& request,
           google::protobuf::Message* response = nullptr);

  // Through the router of the port for clients.  Status 0: not answered within half a minute.
  http::Response Http(http::Request request);

 private:
  struct Process;
  std::unique_ptr<Process> process_;
  std::string caller_;
};

// A message of the type: any bytes, or fields that are often of use, the cluster's id among them.
std::string PdMessage(Input* in, const google::protobuf::Descriptor* type, uint64_t cluster_id);

// The input that calls `method` of `methods` with the request, for RunCalls.
std::string CallInput(const std::vector<RpcMethod>& methods, std::string_view method,
                      const google::protobuf::Message& request);

// Makes the calls that the input spells, one after another; those that `may_wait` names need not be
// answered.  Returns all messages and error texts of the answers, joined.
std::string RunCalls(Input* in, const std::vector<RpcMethod>& methods, PdWorld* pd,
                     bool (*may_wait)(const RpcMethod&));

}  // namespace tikv::fuzz
