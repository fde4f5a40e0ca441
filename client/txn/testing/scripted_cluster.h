// A test fixture: the transactional core on a simulated strand, against stores that follow a
// script.
#pragma once

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <deque>
#include <map>

#include "client/txn/async_txn.h"
#include "client/txn/background.h"
#include "client/txn/lock_resolver.h"
#include "client/txn/store_call.h"
#include "lib/base/check.h"
#include "lib/base/status.h"
#include "lib/sim/scheduler.h"

namespace tikv::client {

// PD, the timestamp oracle and three stores in one object.  At first there are two regions, which
// meet at "m".  Store N has the label zone=zN, and store 1 leads.  A request without a scripted
// answer succeeds, and reads find nothing.
class ScriptedCluster : public testing::Test, protected PdAccess, StoreTransport, TimestampSource {
 protected:
  using Answer = std::function<absl::StatusOr<StoreResponse>(const StoreRequest&)>;
  static constexpr uint64_t kEpochMs = 1'000'000;

  ScriptedCluster() { context_.resolver = &resolver_; }
  ~ScriptedCluster() override { machine_.Kill(); }

  // Answers the next request of this description (see `log_`), or all of them.
  void Once(const std::string& request, Answer answer) {
    once_[request].push_back(std::move(answer));
  }
  void Always(const std::string& request, Answer answer) { always_[request] = std::move(answer); }

  // A response in protobuf's text format.
  static Answer Reply(const std::string& text);
  static Answer Lost() {
    return [](const StoreRequest&) { return Unavailable("connection reset"); };
  }

  // Calls start(done) and runs the simulation until `done` has been called.
  template <class Result, class Start>
  Result Wait(Start start) {
    std::optional<Result> result;
    strand_->Post([&] { start([&](Result r) { result = std::move(r); }); });
    CHECK(scheduler_.RunUntil([&] { return result.has_value(); }, std::chrono::hours(1)));
    return *std::move(result);
  }
  // Lets background work end.
  void Settle() {
    Wait<bool>([&](auto done) { background_.WhenIdle([done] { done(true); }); });
  }

  // A transaction that has put "v" at `keys`.
  std::shared_ptr<AsyncTxn> Begin(const TxnOptions& options, const std::vector<std::string>& keys);
  absl::StatusOr<CommitResult> Commit(const std::shared_ptr<AsyncTxn>& txn);
  absl::Status Lock(const std::shared_ptr<AsyncTxn>& txn, const std::vector<std::string>& keys);
  uint64_t NewTimestamp();
  void ClearLog() {
    log_.clear();
    requests_.clear();
  }
  // The requests of this description so far.
  std::vector<StoreRequest> Sent(const std::string& description) const;

  sim::Scheduler scheduler_{{.order = sim::TaskOrder::kFifo}};
  sim::Machine machine_{&scheduler_, "client"};
  const std::unique_ptr<Executor> strand_ = machine_.NewStrand("client");
  std::vector<std::string> boundaries_ = {"m"};
  std::vector<std::string> log_;  // Of all requests: "prewrite a b", "commit a", "status p".
  size_t most_in_flight_ = 0;
  size_t timestamps_fetched_ = 0;  // By the driver.

  const KeyCodec codec_ = KeyCodec::ForTransactions(std::nullopt);
  Locator locator_{this, &codec_};
  Random random_{1};
  std::mutex random_mutex_;
  DriverContext driver_{&locator_, this,           strand_.get(),   machine_.clock(),
                        &random_,  &random_mutex_, ApiVersion::kV1, std::chrono::seconds(1)};
  BackgroundWork background_;
  TxnContext context_{&driver_, this, &codec_, nullptr, &background_, std::chrono::seconds(10), {}};
  LockResolver resolver_{&context_};

 private:
  void GetRegion(std::string key, bool before, Callback<absl::StatusOr<PdRegion>> done) override;
  void GetStore(uint64_t id, Callback<absl::StatusOr<metapb::Store>> done) override;
  void Batched(const std::string& address, BatchRequest request, std::chrono::milliseconds timeout,
               Callback<absl::StatusOr<BatchResponse>> done) override;
  void Unary(const std::string&, std::string_view, std::string, std::chrono::milliseconds,
             Callback<absl::StatusOr<std::string>> done) override {
    std::move(done)(Unimplemented("transactions use BatchCommands"));
  }
  void Next(Callback<absl::StatusOr<uint64_t>> done) override;

  std::map<std::string, std::deque<Answer>> once_;
  std::map<std::string, Answer> always_;
  std::vector<StoreRequest> requests_;  // Parallel to log_.
  size_t in_flight_ = 0;
  uint64_t newest_ts_ = 0;
};

}  // namespace tikv::client
