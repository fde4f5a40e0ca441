// StorageApis: the raw, transactional and coprocessor APIs over the regions.
#pragma once

#include <optional>

#include "server/node/replication.h"
#include "server/node/transactions.h"
#include "server/service/tikv_service.h"

namespace tikv::server {

// All parts are set once Start has returned.
struct StorageApis {
  explicit StorageApis(Replication* all)
      : process(all->process), threads(all->threads), engines(all->engines), replication(*all) {}

  // REQUIRES: the regions have started.
  void Start();
  // Thread-safe after Start.
  void ConfigureTransactions(const NodeConfig& config);
  void ResizeReadPool(const NodeConfig& config);
  // Drops the requests that wait for a thread that has been stopped.  Also without Start.
  void DropWaiters();
  // What old versions cost, for PD's list of stores and as metrics.  Thread-safe, after Start.
  void ReportHistory(pdpb::StoreStats* stats);
  void CollectHistory(metrics::Samples* samples);

  Process& process;
  Threads& threads;
  Engines& engines;
  Replication& replication;
  std::optional<HealthFeedbackSource> health_feedback;
  std::optional<RequestGate> gate;
  std::optional<ReadScheduler> reads;
  std::optional<RawStorage> raw_storage;
  std::optional<RawCommands> raw_commands;
  std::optional<Transactions> transactions;
  std::optional<copr::Endpoint> coprocessor;

 private:
  void StartGate();
  void StartTransactions();
};

}  // namespace tikv::server
