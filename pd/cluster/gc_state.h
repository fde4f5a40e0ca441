// What may be garbage collected: the safe points and who holds them back.
#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <cstdint>
#include <limits>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace tikv::pd {

// The id of the safe points that all keyspaces without their own share.
inline constexpr uint32_t kNullKeyspace = std::numeric_limits<uint32_t>::max();

// Somebody who needs data from `safe_point` on, until it expires.
struct ServiceSafePoint {
  uint64_t safe_point = 0;
  int64_t expired_at_s = std::numeric_limits<int64_t>::max();
};

// How far built-in garbage collection (pd/gc) has come with one scope.  Not persisted.
struct GcRun {
  enum class Phase { kIdle, kAdvancing, kWaiting, kResolving };

  Phase phase = Phase::kIdle;
  uint64_t requested = 0;  // The target of the next run, if somebody has asked for one.
  uint64_t target = 0;     // Of the current run; lowered to what the barriers allow.
  bool on_request = false;
  std::optional<int64_t> started_ms;
  int64_t waiting_since_ms = 0;
  std::string blocker;  // What kept the latest run from its target.
  std::string error;    // Of the latest run that has ended.
  // A client's GC safe point that waits for PD to resolve the locks.  Independent of the phase.
  uint64_t client_target = 0;
};

// The safe points of one scope (gc_scopes.h).  Pure; the owner persists what changed.  Not
// thread-safe.
// Invariant: gc_safe_point <= txn_safe_point, and neither goes back.
class GcState {
 public:
  static constexpr char kGcWorker[] = "gc_worker";
  static constexpr char kNativeBr[] = "native_br";

  uint64_t gc_safe_point() const { return gc_safe_point_; }
  uint64_t txn_safe_point() const { return txn_safe_point_; }
  const std::map<std::string, ServiceSafePoint>& services() const { return services_; }

  // Of a keyspace that does not follow gc.lifetime.
  std::optional<int64_t> lifetime_ms() const { return lifetime_ms_; }
  void set_lifetime_ms(std::optional<int64_t> ms) { lifetime_ms_ = ms; }

  void Load(uint64_t gc_safe_point, uint64_t txn_safe_point);
  void LoadService(const std::string& id, ServiceSafePoint point) { services_[id] = point; }

  // Raises both safe points to at least this, past every barrier: for data that is gone already.
  void RaiseTo(uint64_t safe_point);

  struct ServiceUpdate {
    std::string min_service;
    ServiceSafePoint min;
    bool changed = false;  // `id` is to be persisted (or deleted when it is gone).
  };
  // Registers (ttl > 0) or withdraws a service.  A point below the present minimum is not taken;
  // the answer then shows the minimum.  InvalidArgument for an id that is no id, and for gc_worker
  // with a TTL that ends.
  absl::StatusOr<ServiceUpdate> UpdateService(const std::string& id, int64_t ttl_s,
                                              uint64_t safe_point, int64_t now_s);
  // Forgets a few services that have expired and returns their ids.  Jobs register under a new id
  // each, and one that crashes never withdraws it.
  std::vector<std::string> DropExpiredServices(int64_t now_s);
  void RemoveService(const std::string& id) { services_.erase(id); }
  // The lowest that has not expired, and no lower than the transaction safe point.
  ServiceUpdate Min(int64_t now_s) const;

  // Barriers hold the transaction safe point back as services do, whose entries they share; global
  // ones stand for all keyspaces.
  enum class Barrier { kOfKeyspace, kGlobal };
  const std::map<std::string, ServiceSafePoint>& global_barriers() const { return global_; }
  void LoadGlobalBarrier(const std::string& id, ServiceSafePoint point) { global_[id] = point; }
  // InvalidArgument for an id or TTL that cannot be, or a point behind the transaction safe point.
  absl::StatusOr<ServiceSafePoint> SetBarrier(Barrier kind, const std::string& id, uint64_t ts,
                                              int64_t ttl_s, int64_t now_s);
  std::optional<ServiceSafePoint> DeleteBarrier(Barrier kind, const std::string& id);

  // The live global barriers and BR's service safe point, in the form of AdvanceTxn's `others`.
  std::map<std::string, uint64_t> BarriersOfAllKeyspaces(int64_t now_s) const;

  struct TxnAdvance {
    uint64_t old_point = 0, new_point = 0;
    std::string blocker;  // Why it did not reach the target; "" when it did.
  };
  // Up to `target`, as far as services, barriers and `others` (who needs data from when on) allow.
  // InvalidArgument when it would go back.
  absl::StatusOr<TxnAdvance> AdvanceTxn(uint64_t target, int64_t now_s,
                                        const std::map<std::string, uint64_t>& others = {});
  // InvalidArgument when it would go back or pass the transaction safe point.
  absl::StatusOr<uint64_t> AdvanceGc(uint64_t target);  // The old one.

 private:
  uint64_t gc_safe_point_ = 0;
  uint64_t txn_safe_point_ = 0;
  std::map<std::string, ServiceSafePoint> services_;
  std::map<std::string, ServiceSafePoint> global_;
  std::optional<int64_t> lifetime_ms_;
};

}  // namespace tikv::pd
