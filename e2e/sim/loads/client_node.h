// A program on a simulated machine that uses the C++ driver.
#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/raw_client.h"
#include "lib/base/callback.h"
#include "lib/sim/network.h"

namespace tikv::sim {

class TxnLedger;
class TxnRunner;
struct Options;

// What the program may have done, beside its result: operations that the driver repeats can take
// effect once per copy.
struct Sent {
  absl::Status status;
  uint32_t copies = 0;  // 0: nothing can have happened.
};

// Who may answer a get: both must tell the newest value.
enum class ReadFrom { kLeader, kAny };

// The driver (client/driver) over simulated ports.  Callbacks run on the machine's strands, once
// per call.  Not thread-safe.
class ClientNode {
 public:
  ClientNode(client::ClientOptions options, Machine* machine, Network* network, uint64_t seed);
  ~ClientNode();  // What is under way ends with an error, or its callback is dropped.
  ClientNode(const ClientNode&) = delete;
  ClientNode& operator=(const ClientNode&) = delete;

  void Get(const std::string& key, ReadFrom from,
           Callback<absl::StatusOr<std::optional<std::string>>> done);
  void Put(const std::string& key, const std::string& value, Callback<Sent> done);
  void Delete(const std::string& key, Callback<Sent> done);
  void DeleteRange(const std::string& start, const std::string& end, Callback<absl::Status> done);
  // Writes if the present value is `expected` (nullopt: there is none).  An error leaves open
  // whether it did.
  void Swap(const std::string& key, const std::optional<std::string>& expected,
            const std::string& value, Callback<absl::StatusOr<client::SwapResult>> done);
  // Keys of [start, end), at most `limit`.
  void Scan(const std::string& start, const std::string& end, uint32_t limit, bool reversed,
            Callback<absl::StatusOr<std::vector<std::string>>> done);

  // From PD.
  void Timestamp(Callback<absl::StatusOr<uint64_t>> done);
  // Raises the safe point of transactions to `target`, or as far as barriers let it; gives where it
  // is then.
  void AdvanceSafePoint(uint64_t target, Callback<absl::StatusOr<uint64_t>> done);
  // A barrier that no safe point passes until it is deleted.
  void SetBarrier(const std::string& id, uint64_t at, Callback<absl::Status> done);
  void DeleteBarrier(const std::string& id, Callback<absl::Status> done);

  // Adds the transactional driver.  The arguments are TxnRunner's.
  void StartTransactions(const Options& options, TxnLedger* ledger,
                         std::function<void(const char*)> count,
                         std::function<void(std::string_view)> trace,
                         std::function<bool(uint64_t region, uint64_t peer)> leads);
  TxnRunner* transactions() const;  // Null before that.

  Machine* machine() const { return machine_; }
  // Where the program itself runs.
  Executor* strand() const;

 private:
  struct Process;

  Machine* const machine_;
  std::unique_ptr<Process> process_;
  bool ended_ = false;  // What begins now goes nowhere.
};

}  // namespace tikv::sim
