// A program that sends the stores whatever a buggy application might.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "client/txn/store_call.h"
#include "client/txn/txn_driver.h"
#include "e2e/sim/world/cluster.h"
#include "lib/rpc/sim/channels.h"

namespace tikv::sim {

// It writes only keys of its own, which lie between those of the workloads, but it reads theirs,
// pushes their transactions and uses their start timestamps.  It has machines of its own, and
// starts by itself.
class CarelessClient {
 public:
  static constexpr uint64_t kEndlessTtlMs = 1'000'000'000;

  CarelessClient(Cluster* cluster, Violate violate);
  ~CarelessClient();

  void Stop() { stopped_ = true; }

 private:
  // A step calls `next` when it is done.  False ends the script.
  using Next = std::function<void(bool go_on)>;
  using Step = std::function<void(Next next)>;
  using Script = std::deque<Step>;
  using Check = std::function<bool(const client::StoreResponse&)>;

  void Pause();
  void Play(Script script);

  // The mistakes.  `start_ts` is fresh from PD.
  Script Draw(uint64_t start_ts);
  Script ReadByOwnClock();
  Script PushByOwnClock();
  Script CommitByOwnClock();
  Script CommitEarly(uint64_t start_ts);
  Script Abandon(uint64_t start_ts);
  Script BorrowStart();
  Script RepeatStart(uint64_t start_ts);
  Script ChangePrimary(uint64_t start_ts);
  Script CommitBelowPush(uint64_t start_ts);
  Script WriteRawKey();
  Script DeleteRawRange(uint64_t start_ts);
  Script Trespass(uint64_t start_ts);  // Only under access control.
  // These two are no mistakes, and must not be punished.
  Script FlushLate(uint64_t start_ts);
  Script OutliveTtl(uint64_t start_ts);

  Step Send(std::string key, client::StoreRequest request, Check check = nullptr);
  Step Wait(Duration most);
  Step Prewrite(uint64_t start_ts, const std::string& key, const std::string& primary,
                uint64_t ttl_ms);
  Step Commit(uint64_t start_ts, const std::string& key, std::shared_ptr<uint64_t> commit_ts);
  Step Fetch(std::shared_ptr<uint64_t> ts);
  // Fails I51 if the transaction is rolled back within `life_ms` of the timestamp `since`.
  Step ExpectAlive(uint64_t start_ts, const std::string& primary, bool as_reader,
                   std::shared_ptr<uint64_t> since, uint64_t life_ms);
  // Learns the outcome of `committed`, and claims it for the lock on `key`, which has the same
  // start.  Fails I54 if the store takes its word.
  Step MixUp(uint64_t start_ts, const std::string& committed, const std::string& key,
             std::shared_ptr<uint64_t> commit_ts);
  void ExpectRefused(const std::string& key, const absl::StatusOr<client::StoreResponse>& response);
  std::string NewKey();
  uint64_t OwnClock();
  uint64_t DrawTtl();

  Cluster& cluster_;
  const Violate violate_;
  Random random_;
  Machine& machine_;
  const std::unique_ptr<Executor> strand_ = machine_.NewStrand("client-txn");
  rpc::SimChannelPool channels_;
  client::TxnDriver driver_;
  std::optional<ClientNode> raw_;
  uint64_t keys_ = 0;
  int endless_ = 0;
  bool stopped_ = false;
};

}  // namespace tikv::sim
