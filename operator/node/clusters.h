// Passes over clusters: look, decide, act.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>

#include "operator/kube/client.h"
#include "operator/kube/controller.h"
#include "operator/kube/events.h"
#include "operator/node/cache.h"
#include "operator/node/dependencies.h"
#include "operator/node/job_logs.h"
#include "operator/node/pd_look.h"
#include "operator/node/root_password.h"
#include "operator/node/tenant_secrets.h"
#include "operator/node/x509.h"
#include "operator/pdapi/refusal.h"

namespace tikv_operator::node {

// PDs and stores, by address.  Thread-safe; calls block for some seconds at most.
class PdPort {
 public:
  virtual ~PdPort() = default;
  // `address` is "host:port" of any member.
  virtual absl::StatusOr<pdapi::Picture> Look(const std::string& address, pdapi::Extras extras) = 0;
  virtual absl::Status Do(const std::string& address, const pdapi::Call& call) = 0;
  // Posts JSON.
  virtual absl::StatusOr<pdapi::ConfigRefusal> Post(const std::string& url,
                                                    const std::string& body) = 0;
  // See reconcile::Probe.
  virtual absl::Status Probe(const std::string& address, bool connect) = 0;
};

// Where PD is asked: at its service, which leads to ready pods only; when there are none, though a
// member serves, at that one.
// After `failures`, the members take turns, since the service lists a dead one for up to a minute.
std::string AddressOfPd(const reconcile::Observed& seen, size_t failures = 0);

using SecurePds = std::function<std::unique_ptr<PdPort>(const Credentials& credentials)>;

// What a pass needs; all must outlive it.
struct ClusterPorts {
  Cache* cache;
  kube::Client* client;
  kube::EventRecorder* events;
  PdPort* pd;  // For clusters without certificates.
  SecurePds secure_pds;
  tikv::Clock* clock;
  std::function<bool()> may_write;  // Whether this replica leads; asked before every action.
  tikv::log::Logger log;
  bool allow_privileged_pods = false;
  // Where PD is asked; it is stopped before Clusters goes.  If null, each pass waits for PD itself.
  tikv::TaskRunner* pd_pool = nullptr;
  std::function<void(const std::string& cluster)> wake;  // Asks for a pass, from that pool.
  SqlAsRoot sql;
};

// Carries out what reconcile::Reconcile decides.  Thread-safe for different clusters.
class Clusters {
 public:
  explicit Clusters(ClusterPorts ports) : ports_(std::move(ports)) {}

  kube::Outcome Pass(const std::string& cluster);

 private:
  // What is kept from pass to pass; all of it may be lost.
  struct Memory {
    std::string pd_address;
    std::optional<pdapi::Picture> pd;
    pdapi::Extras extras;  // That it was asked for.
    std::string pd_error;
    std::optional<tikv::MonotonicTime> pd_failing_since;
    size_t pd_failures = 0;
    tikv::MonotonicTime looked_at;
    std::vector<reconcile::Failure> failures;  // Of the last pass.
    std::vector<reconcile::Configured> configured;
    JobLogs job_logs;
    std::optional<Credentials> credentials;
    std::shared_ptr<PdPort> secure_pd;  // With those.
    tikv::MonotonicTime read_at;        // When the secrets were.
    std::string read_for;               // The version of the TikvCluster at that time.
    std::string tls_error;              // What was wrong with them.
    std::string certificates_lost;
    TenantSecrets tenant_secrets;
    Dependencies dependencies;
    bool crds_outdated = false;
    std::map<std::string, api::PersistentVolume> volumes;  // Their nodes never change.
    tikv::MonotonicTime volumes_refused_until;
    std::unique_ptr<PdLook> look;  // Under way.
  };
  Memory& MemoryOf(const std::string& cluster);
  kube::Outcome Forget(const std::string& cluster);
  void LookAtSecrets(Memory* memory, reconcile::Observed* seen) const;
  void RefreshCertificates(const reconcile::Observed& seen, Memory* memory) const;
  // The way to the cluster's PD and stores; what the secret lacks when there is none.
  absl::StatusOr<PdPort*> Reach(const api::TikvCluster& cluster, const Memory& memory) const;
  void LookAtVolumes(Memory* memory, reconcile::Observed* seen) const;
  // False if the pass has to wait for the answer, or for another try.
  bool LookAtPd(const std::string& cluster, Memory* memory, reconcile::Observed* seen) const;
  std::optional<PdLook::Result> AskPd(const std::string& cluster, PdPort* port,
                                      Memory* memory) const;
  // Ends at the first action that fails, and notes that in `memory`.
  absl::Status Carry(const api::TikvCluster& owner, const reconcile::Task& task, Memory* memory);
  absl::Status Carry(const api::TikvCluster& owner, const reconcile::Action& action,
                     Memory* memory);
  absl::Status Apply(const std::string& cluster, const reconcile::Apply& apply);
  absl::Status PutStatus(const std::string& cluster, const reconcile::PutStatus& put,
                         Memory* memory);
  absl::Status DryRun(const reconcile::DryRun& dry_run);
  absl::Status Delete(const std::string& cluster, const reconcile::Delete& del);
  absl::Status Wrote(const std::string& cluster, const api::Ref& ref,
                     const absl::StatusOr<api::Json>& object);

  const ClusterPorts ports_;
  std::mutex mutex_;
  std::map<std::string, Memory> memories_;  // The map is guarded; a memory is its pass's own.
};

}  // namespace tikv_operator::node
