// What PD has promised, checked as it happens by somebody who sees all members at once.
//
// Numbers of invariants are those of the simulator's list (README.md).
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "lib/rpc/sim/service.h"
#include "pd/meta/meta_store.h"
#include "proto/metapb.pb.h"
#include "proto/pdpb.pb.h"

namespace tikv::pd {
class Member;
}

namespace tikv::sim {

class PdNode;

// Not thread-safe.  Outlives the nodes that it watches.
class PdAudit {
 public:
  // Told of each broken promise, within the event that broke it.
  using Report = std::function<void(std::string_view invariant, const std::string& what)>;

  explicit PdAudit(Report report) : report_(std::move(report)) {}

  // One process of a member; made before the member, of which it must outlive the store.
  class Witness final : public pd::meta::LeaderListener, public rpc::CallObserver {
   public:
    Witness(PdAudit* audit, PdNode* node);
    ~Witness() override;
    // Before the member starts.  The handle ends before the member does.
    std::unique_ptr<pd::meta::WatchHandle> Begin(pd::Member* member);

    void OnBecomeLeader(uint64_t term) override;
    void OnLoseLeadership(uint64_t term) override;
    void OnRequest(std::string_view path, std::string_view message) override;
    void OnReply(std::string_view path, std::string_view message) override;

   private:
    friend class PdAudit;
    std::unique_ptr<pd::meta::WatchHandle> Watch(int64_t from);
    uint64_t ReadNumber(std::string_view name) const;

    PdAudit* const audit_;
    PdNode* const node_;
    pd::Member* member_ = nullptr;
    int64_t bound_ms_ = 0;   // Of timestamps, as last read from the store;
    uint64_t id_bound_ = 0;  // of ids.
    // The newest of each region that reached this member in its current term of leadership, even if
    // it was refused.  Orders must follow from them.  A term starts without any, whoever wins it.
    std::map<uint64_t, pdpb::RegionHeartbeatRequest> heartbeats_;
  };

  // A client was told that its transaction took effect at `revision` and put this.
  void OnAcknowledged(int64_t revision, const std::string& key, const std::string& value);

  // Once the members are idle and connected: all hold the same, and it is what was acknowledged.
  void CheckAgreement(const std::vector<PdNode*>& members);
  // Whether they do at this moment.
  bool Agree(const std::vector<PdNode*>& members) const;

  // All members have lost their disks.  Timestamps and ids must still never repeat.
  void ForgetRecords();

  // The newest GC safe point that any member has stored.
  uint64_t gc_safe_point() const { return gc_safe_point_; }
  uint64_t last_timestamp() const { return last_timestamp_; }

  // How much was seen: a run in which nothing happened proves nothing.
  struct Counts {
    uint64_t timestamps = 0, ids = 0, revisions = 0, leaders = 0, orders = 0, acknowledged = 0;
  };
  const Counts& counts() const { return counts_; }

 private:
  // What is known of one revision.
  struct Revision {
    uint64_t hash = 0;
    std::map<std::string, std::string> puts;  // Until the acknowledgement has been compared.
  };

  void Violated(std::string_view invariant, const std::string& what) { report_(invariant, what); }

  // pd_audit.cc: what members say.
  void OnTimestamps(Witness* witness, const pdpb::TsoResponse& response);
  void OnIds(Witness* witness, uint64_t first, uint64_t last);
  void OnOrder(const Witness& witness, const pdpb::RegionHeartbeatResponse& order);

  // pd_records.cc: what they keep.
  void OnEvents(const std::string& who, const std::vector<pd::meta::Event>& events);
  void OnRevision(const std::string& who, int64_t revision,
                  const std::vector<const pd::meta::Event*>& events);
  void OnRecord(const pd::meta::Event& event);
  void OnStoreRecord(const pd::meta::Event& event);
  void OnRising(std::string_view invariant, const std::string& key, uint64_t value);
  void Compare(int64_t revision, const std::string& key, const std::string& value);

  const Report report_;
  Counts counts_;
  std::vector<Witness*> witnesses_;          // Of processes that live.
  std::map<uint64_t, std::string> leaders_;  // By term.
  uint64_t last_timestamp_ = 0;
  uint64_t gc_safe_point_ = 0;
  std::map<uint64_t, uint64_t> ids_;  // Ranges given out: last by first.

  std::map<std::string, int64_t> seen_;  // By member: the last revision delivered to us.
  std::map<int64_t, Revision> history_;
  std::map<int64_t, std::map<std::string, std::string>> early_;  // Acknowledged, not yet seen.
  std::map<std::string, uint64_t> rising_;                       // Values that never fall, by key.
  std::map<std::string, metapb::Store> stores_;                  // By key.
};

}  // namespace tikv::sim
