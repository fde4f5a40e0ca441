// What the plugin does, over the API server alone: it never speaks with the operator or with PD.
#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>
#include <absl/time/time.h>

#include <string>

#include "operator/kube/client.h"

namespace tikv_operator::kubectl {

// Which part of a pod's logs to show.
struct LogOptions {
  int lines = 100;
  std::string container;  // Empty: the one named after the pod's component, never a sidecar.
  bool previous = false;  // The log from before the container's last restart.
};

// Not thread-safe.  Errors are sentences for people.
class Commands {
 public:
  // `client` must outlive it; all objects are in `ns`.
  Commands(kube::Client* client, std::string ns) : client_(client), ns_(std::move(ns)) {}

  // Without a name: the only cluster in the namespace.
  absl::StatusOr<std::string> Status(const std::string& cluster, absl::Time now);
  // Only its stores, with what they hold.
  absl::StatusOr<std::string> Stores(const std::string& cluster);
  // The store (or member of PD) leaves for good and another one takes its place.
  absl::StatusOr<std::string> Decommission(const std::string& instance);
  // No leaders on the store until that is cancelled.
  absl::StatusOr<std::string> Evict(const std::string& store);
  // Takes back what the other two have asked for.
  absl::StatusOr<std::string> Cancel(const std::string& instance);
  // Of a whole cluster, a group or one instance: one at a time, without failed requests.
  absl::StatusOr<std::string> Restart(const std::string& name, absl::Time now);
  absl::StatusOr<std::string> SetPaused(const std::string& cluster, bool paused);
  // Stops all pods and keeps the volumes, or starts the pods again.
  absl::StatusOr<std::string> SetStopped(const std::string& cluster, bool stopped);
  // Asks the operator to make `member` the only member of PD. Unless `confirmed`, changes nothing
  // and returns FailedPrecondition with an explanation.
  absl::StatusOr<std::string> RecoverPd(const std::string& member, bool confirmed, absl::Time now);
  // The last lines of an instance's log, or of all instances of a cluster.
  absl::StatusOr<std::string> Logs(const std::string& name, const LogOptions& options);
  // Every object that has to do with the cluster, what PD says, events and logs.  Unlike a report
  // (report.h), it is not redacted.
  absl::StatusOr<std::string> Debug(const std::string& cluster);

  // `cluster`, or the only one in the namespace if that is empty.
  absl::StatusOr<std::string> NameOf(const std::string& cluster);
  kube::Client* client() const { return client_; }
  const std::string& ns() const { return ns_; }

 private:
  // Sets an annotation, or removes it.
  absl::Status Annotate(const kube::ObjectRef& ref, const char* annotation, const api::Json& value);
  // PD's answers to what one would ask first, as far as the API server lets us through to it.
  api::Json AskPd(const std::string& cluster);
  absl::StatusOr<std::vector<api::Json>> Objects(const api::Resource& kind,
                                                 const std::string& cluster);
  // The cluster's pods, without the operator's short-lived ones.
  absl::StatusOr<std::vector<api::Json>> InstancePods(const std::string& cluster);
  absl::StatusOr<std::string> LogOf(const api::Json& pod, const LogOptions& options);
  // Each log under a heading; one that cannot be read is replaced by the reason.
  std::string LogsOf(const std::vector<api::Json>& pods, const LogOptions& options);
  // The first of the kinds that has an object of this name.
  absl::StatusOr<kube::ObjectRef> Find(const std::string& name,
                                       std::initializer_list<const api::Resource*> kinds);

  kube::Client* const client_;
  const std::string ns_;
};

}  // namespace tikv_operator::kubectl
