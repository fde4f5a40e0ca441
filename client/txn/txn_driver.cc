#include "client/txn/txn_driver.h"

#include "client/driver/grpc_pd.h"
#include "client/driver/grpc_stores.h"
#include "client/txn/background.h"
#include "client/txn/lock_resolver.h"
#include "lib/base/status.h"
#include "lib/pdchannel/tso_batcher.h"

namespace tikv::client {
namespace {

// Moves the answers of a transport onto a strand.
class StoresOnStrand final : public StoreTransport {
 public:
  StoresOnStrand(StoreTransport* stores, Executor* strand) : stores_(stores), strand_(strand) {}

  void Batched(const std::string& address, BatchRequest request, std::chrono::milliseconds timeout,
               Callback<absl::StatusOr<BatchResponse>> done) override {
    stores_->Batched(address, std::move(request), timeout, Posting(std::move(done)));
  }
  void Unary(const std::string& address, std::string_view path, std::string request,
             std::chrono::milliseconds timeout,
             Callback<absl::StatusOr<std::string>> done) override {
    stores_->Unary(address, path, std::move(request), timeout, Posting(std::move(done)));
  }

 private:
  template <class Result>
  Callback<Result> Posting(Callback<Result> done) {
    return [strand = strand_, done = std::move(done)](Result result) mutable {
      strand->Post([done = std::move(done), result = std::move(result)]() mutable {
        std::move(done)(std::move(result));
      });
    };
  }

  StoreTransport* const stores_;
  Executor* const strand_;
};

class PdTimestamps final : public TimestampSource {
 public:
  PdTimestamps(pdchannel::PdChannel* pd, pdchannel::TsoOptions::Timeout timeout)
      : batcher_(std::make_shared<pdchannel::TsoBatcher>(
            pdchannel::TsoBatcher::Channel::Of(pd), pdchannel::TsoOptions{.timeout = timeout})) {}
  void Next(Callback<absl::StatusOr<uint64_t>> done) override { batcher_->Next(std::move(done)); }

 private:
  const std::shared_ptr<pdchannel::TsoBatcher> batcher_;
};

}  // namespace

// The contexts come first: calls that end during destruction still look at them.
struct TxnDriver::Parts {
  Parts(const TxnClientOptions& o, const TxnTuning& tuning, std::vector<rpc::ChannelPool*> pools,
        Executor* strand, Clock* clock, Random r)
      : options(o),
        random(r),
        pd_channel({.endpoints = o.pd_endpoints}, pools.front(), strand, clock),
        pd(&pd_channel, o.timeout),
        timestamps(&pd_channel, {o.timeout, strand, clock}),
        stale_timestamps(&timestamps, clock),
        replicas(o.replicas, &pd, clock, Random(r.Next(), "replicas")),
        stores(std::move(pools), strand, clock),
        stores_on_strand(&stores, strand) {
    driver = {.locator = &locator,
              .stores = &stores_on_strand,
              .timers = strand,
              .clock = clock,
              .random = &random,
              .random_mutex = &random_mutex,
              .api_version = o.keyspace.empty() ? ApiVersion::kV1 : ApiVersion::kV2,
              .attempt_timeout = o.attempt_timeout,
              .replicas = &replicas,
              .follower_reads = o.replicas.follower_reads};
    context = {&driver, &timestamps, &codec, &resolver, &background, o.timeout, tuning};
  }

  const TxnClientOptions options;
  DriverContext driver{};
  TxnContext context{};
  std::mutex random_mutex;
  Random random;
  KeyCodec codec = KeyCodec::ForTransactions(std::nullopt);  // Connect sets the keyspace.
  pdchannel::PdChannel pd_channel;
  GrpcPd pd;
  PdTimestamps timestamps;
  StaleTimestamps stale_timestamps;
  ReplicaSelector replicas;
  Locator locator{&pd, &codec};
  GrpcStores stores;
  StoresOnStrand stores_on_strand;
  LockResolver resolver{&context};
  BackgroundWork background;
};

TxnDriver::TxnDriver(const TxnClientOptions& options, const TxnTuning& tuning,
                     std::vector<rpc::ChannelPool*> pools, Executor* strand, Clock* clock,
                     Random random)
    : parts_(std::make_unique<Parts>(options, tuning, std::move(pools), strand, clock, random)) {}

TxnDriver::~TxnDriver() { parts_->context.closed = true; }

void TxnDriver::Connect(Callback<absl::Status> done) {
  Parts* const p = parts_.get();
  p->pd_channel.WaitForLeader(
      p->options.connect_timeout, [p, done = std::move(done)](const absl::Status& found) mutable {
        if (!found.ok())
          return std::move(done)(Unavailable("no PD member answers: {}", Message(found)));
        if (p->options.keyspace.empty()) return std::move(done)(absl::OkStatus());
        LookUpKeyspace(p->pd_channel, p->options.keyspace, p->options.connect_timeout,
                       [p, done = std::move(done)](const absl::StatusOr<uint32_t>& id) mutable {
                         p->driver.keyspace_id = id.value_or(0);
                         if (id.ok()) p->codec = KeyCodec::ForTransactions(*id);
                         std::move(done)(id.status());
                       });
      });
}

void TxnDriver::WhenIdle(Task done) { parts_->background.WhenIdle(std::move(done)); }
void TxnDriver::Close() { parts_->stores.Close(); }
TxnContext* TxnDriver::context() { return &parts_->context; }
StaleTimestamps& TxnDriver::stale_timestamps() { return parts_->stale_timestamps; }
pdchannel::PdChannel& TxnDriver::pd() { return parts_->pd_channel; }

}  // namespace tikv::client
