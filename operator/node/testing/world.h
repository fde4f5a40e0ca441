// A whole Kubernetes with the operator in it, in one thread under a seed.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "lib/sim/scheduler.h"
#include "operator/kube/testing/api_server.h"
#include "operator/node/clusters.h"
#include "operator/reconcile/testing/fake_pd.h"

namespace tikv_operator::node {

// Machines with kubelets, a scheduler, disks and the collector of garbage, as far as an operator
// sees them; one TiKV cluster; and the operator as `tikv-operator` puts it together.  Each step of
// it is held to what must never happen.
class World {
 public:
  explicit World(uint64_t seed = 1, int nodes = 4);
  ~World();

  // --- The operator.
  void StartOperator();
  // It ends without a word; what it has under way is lost.
  void KillOperator();
  // It dies at its write number `n`, counted from now, which is carried out, and starts again 2 s
  // later; 0: never.
  void KillAtWrite(int n) { kill_at_write_ = n == 0 ? 0 : server_.writes() + n; }

  // --- People.
  // Server-side apply, as kubectl does it.
  void Apply(const api::Json& object);
  // A TikvCluster "basic"; `spec` is merged into the simplest one.
  void ApplyCluster(const api::Json& spec);
  void Delete(const api::Resource& kind, const std::string& name);
  // Null: there is none.
  const api::Json* Get(const api::Resource& kind, const std::string& name);
  int Count(const api::Resource& kind) const;

  // --- Machines.
  // It stops with all that runs on it; nobody says so for 12 s.
  void PowerOff(const std::string& node);
  void PowerOn(const std::string& node);

  // The cluster "basic" as it is, in so many namespaces of its own in place of the first.  Machines
  // and PDs stand still from then on.  REQUIRES: no operator runs.
  void Multiply(int clusters);

  void RunFor(tikv::Duration time) { scheduler_.RunFor(time); }
  // False when it does not come true in time.
  bool RunUntil(const std::function<bool()>& done, tikv::Duration limit);
  // All is as the TikvCluster says, and the operator has seen so since it was last changed.
  bool IsReady();
  // Why it is not, for people who read a failed test.
  std::string Describe();

  kube::ApiServer& server() { return server_; }
  reconcile::FakePd& pd() { return pd_; }
  // How often the operator has asked a PD how things are.
  int pd_looks() const { return pd_looks_; }
  void FailNextLooks(int looks) { last_failed_look_ = pd_looks_ + looks; }
  // What happened that must not; empty: nothing.
  std::vector<std::string> violations() const;

 private:
  struct OperatorProcess;
  struct PdDoor;  // By which the operator reaches PD.

  void Tick();
  void BindClaims();
  void RunPod(const api::Json& pod);
  void ShowReady(const api::Json& pod);
  std::string PickNode(const api::Json& pod) const;
  std::string DiskOf(const api::Json& pod) const;
  bool IsServing(const api::Json& pod) const;
  std::vector<reconcile::Process> Running(std::string_view component) const;
  // What the operator asks for, before it is done.
  void Judge(const tikv::http::RestRequest& request);
  void Note(std::string violation);

  tikv::sim::Scheduler scheduler_;
  tikv::sim::Machine cluster_{&scheduler_, "cluster"};
  tikv::sim::Machine operator_{&scheduler_, "operator"};
  std::unique_ptr<tikv::Executor> strand_ = cluster_.NewStrand("cluster");
  kube::ApiServer server_{cluster_.clock(), strand_.get()};
  reconcile::FakePd pd_;
  std::unique_ptr<OperatorProcess> process_;
  bool alive_ = false;  // The operator.
  bool still_ = false;
  int pd_looks_ = 0, last_failed_look_ = 0;
  int kill_at_write_ = 0;
  std::map<std::string, tikv::MonotonicTime> off_;  // Nodes without power, since when.
  std::map<std::string, tikv::MonotonicTime>
      started_;  // Pods by uid: since when they are on a node.
  std::map<std::string, tikv::MonotonicTime> ending_;  // Since when they are asked to end.
  bool faulty_ =
      false;  // Machines were cut off: stores may be away through no fault of the operator.
  std::vector<std::string> violations_;
};

}  // namespace tikv_operator::node
