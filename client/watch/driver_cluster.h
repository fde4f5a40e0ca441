// WatchCluster over the transactional driver.
#pragma once

#include "client/txn/gc_hold.h"
#include "client/txn/txn_driver.h"
#include "client/watch/context.h"

namespace tikv::client {

// The driver must be connected, and outlive it.  Calls under way may outlive this object.
class DriverCluster final : public WatchCluster {
 public:
  explicit DriverCluster(TxnDriver* driver)
      : pd_(driver->pd()), txn_(*driver->context()), id_(pd_.cluster_id().value) {}

  uint64_t id() const override { return id_; }
  void Timestamp(Callback<absl::StatusOr<uint64_t>> done) override;
  void ScanRegions(const KeyRange& range, int limit,
                   Callback<absl::StatusOr<std::vector<PdRegion>>> done) override;
  void StoreAddress(uint64_t store_id, Callback<absl::StatusOr<std::string>> done) override;
  void ReadChangeLog(int64_t min_revision, Callback<absl::StatusOr<ChangeLogPage>> done) override;
  void GcSafePoint(Callback<absl::StatusOr<uint64_t>> done) override;
  void HoldGc(const std::string& name, uint64_t ts, Duration ttl,
              Callback<absl::Status> done) override;
  void Scan(const KeyRange& range, uint64_t ts, uint32_t limit, size_t enough_bytes,
            Callback<absl::StatusOr<std::vector<KeyValue>>> done) override;
  void ResolveLocks(const KeyRange& range, uint64_t max_ts, Callback<absl::Status> done) override;

  // Ends what HoldGc has begun.
  void ReleaseGc(const std::string& name, Callback<absl::Status> done);

 private:
  const GcHold& HoldNamed(const std::string& name);

  pdchannel::PdChannel& pd_;
  TxnContext& txn_;
  const uint64_t id_;  // The channel would take on that of a cluster that replaces this one.
  GcHold hold_{.pd = &pd_, .timeout = txn_.timeout, .name = "", .keyspaces = true};
};

}  // namespace tikv::client
