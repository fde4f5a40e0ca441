// The parts of a transactional client that own no thread, put together.  TxnClient runs them on
// threads, the simulator on its own executors.
//
//   TxnDriver driver(options, {}, {&pool}, &strand, &clock, random);
//   AsyncTxn::Begin(driver.context(), {.pessimistic = true}, [](auto txn) { ... });
#pragma once

#include <memory>
#include <vector>

#include "client/txn/context.h"
#include "client/txn/stale_timestamps.h"
#include "lib/pdchannel/pd_channel.h"

namespace tikv::client {

// Work under way holds pointers into it.  To shut down: stop `strand`, call Close, close the pools,
// and only then destroy it.  Transactions and snapshots may be destroyed before or after it.
class TxnDriver {
 public:
  // The pools, strand and clock must outlive it.  May be constructed on any thread.
  TxnDriver(const TxnClientOptions& options, const TxnTuning& tuning,
            std::vector<rpc::ChannelPool*> pools, Executor* strand, Clock* clock, Random random);
  ~TxnDriver();

  // Waits for PD's leader and looks up options.keyspace.  Without a keyspace it is optional; with
  // one it must have succeeded before anything else is called.
  void Connect(Callback<absl::Status> done);
  // Calls back once no commit of secondary keys, rollback or lock cleanup runs in the background.
  void WhenIdle(Task done);
  // Ends the requests under way.  From any thread; idempotent.
  void Close();

  TxnContext* context();
  StaleTimestamps& stale_timestamps();
  pdchannel::PdChannel& pd();

 private:
  struct Parts;
  std::unique_ptr<Parts> parts_;
};

}  // namespace tikv::client
