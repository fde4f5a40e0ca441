// A TikvCluster named "basic", its machines and its operator in one thread.  The operator may be
// stopped after any action; who watches holds it to what it must never do.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "operator/reconcile/testing/fake_kube.h"
#include "operator/reconcile/testing/fake_pd.h"
#include "operator/reconcile/testing/fake_scheduler.h"

namespace tikv_operator::reconcile {

// Words in a spec make things fail.  An image with "missing" cannot be pulled, and one with
// "crashing" passes --config-check but does not run.  A configuration with "capacty" fails the
// check, and one with "api-version = 2" passes it but does not run.  Hosts with "typo" do not
// resolve.  With "1Mi" among its resources, only a server without data runs.  A mount with
// "elsewhere" leads to another folder of the disk.  The storage class "fixed" cannot grow, and
// "standrad" does not exist.
//
// Not thread-safe.  A copy goes its own way.
class World {
 public:
  explicit World(const std::string& spec);

  // The operator is killed after that many more actions, and starts anew at once.
  void CrashAfter(int actions) { crash_at_ = actions_ + actions; }
  // After every single one.
  void CrashAlways() { crash_always_ = true; }

  // Passes and time go on until nothing changes any more.  False when that does not come about.
  // It complains if the cluster would then stay neither Ready nor Blocked.
  bool Settle();
  // Some passes, whatever they lead to.
  void Run(int passes);
  // Time goes on without an operator.
  void Skip(absl::Duration time);

  // What people do.  `patch` is a JSON merge patch.
  void Create(const std::string& spec);
  void Edit(const std::string& kind, const std::string& name, const std::string& patch);
  void EditSpec(const std::string& spec) {
    Edit("TikvCluster", "basic", "{\"spec\": " + spec + "}");
  }
  void Delete(const std::string& kind, const std::string& name);
  // Accidents, which the observer does not hold against the operator.
  void KillPod(const std::string& name);
  void LoseDisk(const std::string& name);
  void CrashContainer(const std::string& instance);
  // From now on containers of that image, which people have added to pods, end as soon as they
  // start.
  void FailSidecars(const std::string& image) { failing_sidecar_ = image; }
  // As `kubectl drain` does it: no new pods, and those that are there are evicted once they may.
  void DrainNode(const std::string& instance);
  // These two need the scheduler's nodes.  The drain evicts from its first moment.
  void Drain(const std::string& node);
  void DeleteNode(const std::string& node);
  // A claim made from a copy of what `from` has now, or an empty one.
  std::string CopyDisk(const std::string& from) { return DiskOf(from); }
  void RestoreDisk(const std::string& instance, const std::string& copy);
  // The claim stays, as when a machine comes back with a blank local disk.
  void WipeDisk(const std::string& instance);
  void PowerOff(const std::string& instance);
  void PowerOn(const std::string& instance);

  // Names of the instances that there are, and of the pods among them that are ready.
  std::string Instances(const std::string& kind);
  std::string ReadyPods();
  // "True: AsWanted"; "" when there is no such condition or no cluster.
  std::string Condition(const std::string& type);
  api::Json* Find(const std::string& kind, const std::string& name) {
    return kube_.Find({kind, "default", name});
  }
  // What running programs were told: by instance, or PD's group.
  const std::map<std::string, api::Json>& told() const { return told_; }
  FakePd& pd() { return pd_; }
  FakeKube& kube() { return kube_; }
  // Without any nodes there, each pod gets a machine and a zone of its own.
  FakeScheduler& scheduler() { return scheduler_; }
  std::string NodeOf(const std::string& pod) {
    return (*Find("Pod", pod))["spec"].value("nodeName", "");
  }
  // Of the pods of instances and TiDB servers.
  std::string PodUids();
  std::string Message(const std::string& type);  // Of that condition.

  // What the operator sees now.
  Observed Look();

  std::string ca;                      // As in Observed.
  std::string password_version = "1";  // Of the secret "root", the only one with a password.
  std::string password_refusal;        // What TiDB answers.
  bool reaches_pd = true;              // The operator does.
  bool shows_volumes = false;  // The operator can read that the scheduler's volumes are local.

  int actions() const { return actions_; }
  std::string Log(size_t lines = 60) const;  // What the operator did last.
  const std::vector<std::string>& complaints() const { return pd_.complaints; }

 private:
  // True when something was changed.
  bool Pass();
  bool ComeToRest();
  bool WaitsInSilence();
  absl::Status Carry(const Action& action);
  void Carry(const Configure& action);
  std::string DiskOf(const std::string& instance);
  std::string FolderOf(const api::Json& pod);
  api::Json ExitOf(const api::Json& pod);
  void StartContainers(api::Json* pod);
  void Tick();
  void RunPod(api::Json* pod);
  void ReportPod(api::Json* pod);
  bool Runs(const api::Json& pod);
  void EvictFrom(const std::string& node);
  void Watch();
  void WatchConditions(const api::Json& cluster);
  void Complain(const std::string& text);

  int crash_at_ = 0;
  bool crash_always_ = false;
  absl::Time now_ = absl::FromUnixSeconds(1'800'000'000);
  FakeKube kube_;
  FakePd pd_;
  FakeScheduler scheduler_;
  std::set<std::string> excused_;               // Instances that an accident took down.
  std::set<std::string> off_;                   // Machines without power.
  std::map<std::string, absl::Time> cordoned_;  // Since when.
  std::set<std::string> away_;                  // Stores that were away the last time.
  bool founded_ = false, tearing_down_ = false;
  int actions_ = 0;
  std::string failing_sidecar_ = "none";
  std::vector<Failure> failures_;
  std::vector<Configured> configured_;
  std::map<std::string, api::Json> told_;
  std::vector<std::string> log_;
};

// Of all tasks that Reconcile gives, in order.
std::vector<Action> ActionsOf(const Observed& seen);

}  // namespace tikv_operator::reconcile
