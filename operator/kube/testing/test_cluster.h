// A fake API server and one client of it, in one thread.
#pragma once

#include "lib/sim/file_system.h"
#include "lib/sim/scheduler.h"
#include "operator/kube/client.h"
#include "operator/kube/testing/api_server.h"

namespace tikv_operator::kube {

// Time moves when `scheduler` is run.
struct TestCluster {
  explicit TestCluster(uint64_t seed = 1) : scheduler({.seed = seed}) {}

  tikv::sim::Scheduler scheduler;
  tikv::sim::Machine server_machine{&scheduler, "api-server"};
  tikv::sim::Machine machine{&scheduler, "operator"};
  std::unique_ptr<tikv::Executor> server_strand = server_machine.NewStrand("watches");
  ApiServer server{server_machine.clock(), server_strand.get()};
  tikv::metrics::Registry metrics;
  Token token{"secret", "", nullptr, machine.clock()};
  Client client{&server, &token, "tikv-operator", "test", &metrics};
  tikv::Random random{1};

  static Json Object(const Resource& resource, const std::string& name,
                     Json more = Json::object()) {
    more["apiVersion"] = resource.api_version;
    more["kind"] = resource.kind;
    more["metadata"]["name"] = name;
    if (resource.namespaced) more["metadata"]["namespace"] = "default";
    return more;
  }
  static ObjectRef Ref(const Resource& resource, const std::string& name) {
    return {&resource, resource.namespaced ? "default" : "", name};
  }
};

}  // namespace tikv_operator::kube
