// The fixture for tests of the etcd API.
#pragma once

#include "lib/http/router.h"
#include "lib/rpc/sim/channels.h"
#include "lib/rpc/sim/service.h"
#include "pd/meta/testing/members.h"
#include "pd/service/etcd/register.h"

namespace tikv::pd::etcd {

// Three simulated members, of which the first serves at "pd:2379".
class ServiceFixture : public meta::MembersTest {
 protected:
  ServiceFixture() {
    EtcdOptions options;
    options.store = node_.store.get();
    options.strand = node_.strand.get();
    options.watch_strand = node_.watch_strand.get();
    options.pool = pool_.get();
    services_ = RegisterEtcdServices(options, &server_, &router_);
    net_.Listen(&node_.machine, "pd:2379", &service_);
  }
  ~ServiceFixture() override {
    client_.Kill();
    node_.machine.Kill();
  }

  meta::Node& node_ = *nodes_[1];
  std::unique_ptr<TaskRunner> pool_ = node_.machine.NewPool("pool", 1);
  sim::Network net_{&sim_, Random(1, "network")};
  sim::Machine client_{&sim_, "client"};
  http::Router router_;
  rpc::Server server_{rpc::ServerOptions()};
  std::shared_ptr<EtcdContext> services_;
  rpc::SimService service_{rpc::SimProcess(&net_, &node_.machine), &server_};
  rpc::SimChannelPool channels_{rpc::SimProcess(&net_, &client_)};
};

}  // namespace tikv::pd::etcd
