#include "client/driver/raw_driver.h"

namespace tikv::client {

RawDriver::RawDriver(const ClientOptions& options, std::vector<rpc::ChannelPool*> pools,
                     Executor* timers, Clock* clock, Random random)
    : random_(random),
      pd_channel_({.endpoints = options.pd_endpoints}, pools.front(), timers, clock),
      pd_(&pd_channel_, options.timeout),
      codec_(options.api_version),
      locator_(&pd_, &codec_),
      replicas_(options.replicas, &pd_, clock, Random(random.Next(), "replicas")),
      stores_(pools, timers, clock),
      context_{.locator = &locator_,
               .stores = &stores_,
               .timers = timers,
               .clock = clock,
               .random = &random_,
               .random_mutex = &random_mutex_,
               .api_version = options.api_version,
               .attempt_timeout = options.attempt_timeout,
               .replicas = &replicas_,
               .follower_reads = options.replicas.follower_reads} {}

void RawDriver::UseKeyspace(uint32_t id) {
  codec_ = RawCodec(ApiVersion::kV2, id);
  context_.api_version = ApiVersion::kV2;
  context_.keyspace_id = id;
}

}  // namespace tikv::client
