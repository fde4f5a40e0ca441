#include "e2e/sim/loads/client_node.h"

#include <limits>

#include "client/driver/raw_driver.h"
#include "client/driver/raw_walkers.h"
#include "e2e/sim/loads/txn_runner.h"
#include "lib/rpc/sim/channels.h"
#include "server/pdclient/pd_client_grpc.h"

namespace tikv::sim {

struct ClientNode::Process {
  Process(const client::ClientOptions& o, Machine* machine, Network* network, uint64_t seed)
      : options(o),
        clock(machine->clock()),
        strand(machine->NewStrand("client-timer")),
        channels(rpc::SimProcess(network, machine)),
        driver(options, {&channels}, strand.get(), clock, Random(seed, machine->name())),
        any_replica(*driver.context()),
        txn_seed(Random(seed, machine->name() + "/transactions").Next()) {
    any_replica.follower_reads = true;
  }

  MonotonicTime Deadline() const { return clock->Now() + options.timeout; }

  const client::ClientOptions options;
  Clock* const clock;
  const std::unique_ptr<Executor> strand;
  rpc::SimChannelPool channels;
  client::RawDriver driver;
  client::DriverContext any_replica;
  server::PdClientGrpc pd{&driver.pd(),
                          clock};  // For timestamps, which the raw driver has no use for.
  const uint64_t txn_seed;
  std::optional<TxnRunner> transactions;
};

namespace {

// A request to one region that counts how often it went out.
template <class Method>
class CountedTask final : public client::TypedTask<Method> {
 public:
  using Request = typename Method::Request;

  CountedTask(client::DriverContext* driver, std::string key, MonotonicTime deadline,
              Request request, Callback<Sent> done)
      : client::TypedTask<Method>(driver, std::move(key), /*before=*/false, deadline),
        request_(std::move(request)),
        done_(std::move(done)) {}

 private:
  Request Build(const client::Target&) override {
    ++copies_;
    return request_;
  }
  void Done(absl::Status status) override { std::move(done_)(Sent{std::move(status), copies_}); }

  const Request request_;
  Callback<Sent> done_;
  uint32_t copies_ = 0;
};

// A call of which only the outcome counts.
template <class Response, class Request>
void Tell(pdchannel::PdChannel* pd, std::string path, Request request, Duration timeout,
          Callback<absl::Status> done) {
  pdchannel::Call<Response>(*pd, std::move(path), std::move(request), timeout,
                            [done = std::move(done)](const absl::StatusOr<Response>& r) mutable {
                              std::move(done)(r.status());
                            });
}

}  // namespace

ClientNode::ClientNode(client::ClientOptions options, Machine* machine, Network* network,
                       uint64_t seed)
    : machine_(machine), process_(std::make_unique<Process>(options, machine, network, seed)) {}

ClientNode::~ClientNode() {
  ended_ = true;
  machine_->Kill();
  process_->driver.Close();  // Ends calls under way, which use all of `process_`.
  if (process_->transactions) process_->transactions->Close();
}

void ClientNode::StartTransactions(const Options& options, TxnLedger* ledger,
                                   std::function<void(const char*)> count,
                                   std::function<void(std::string_view)> trace,
                                   std::function<bool(uint64_t region, uint64_t peer)> leads) {
  Process& p = *process_;
  p.transactions.emplace(
      options,
      TxnRunner::Ports{p.options.pd_endpoints, &p.channels, p.strand.get(), p.clock, p.txn_seed,
                       std::move(trace), p.options.replicas, std::move(leads)},
      ledger, std::move(count));
}

TxnRunner* ClientNode::transactions() const {
  return process_->transactions ? &*process_->transactions : nullptr;
}

void ClientNode::Timestamp(Callback<absl::StatusOr<uint64_t>> done) {
  if (ended_) return;
  const auto waits = std::make_shared<Callback<absl::StatusOr<uint64_t>>>(std::move(done));
  const auto answer = [waits](absl::StatusOr<uint64_t> timestamp) {
    if (auto first = std::exchange(*waits, nullptr)) std::move(first)(std::move(timestamp));
  };
  process_->pd.Tso(answer);
  process_->strand->PostAfter(process_->options.timeout,
                              [answer] { answer(absl::DeadlineExceededError("no timestamp")); });
}

void ClientNode::AdvanceSafePoint(uint64_t target, Callback<absl::StatusOr<uint64_t>> done) {
  if (ended_) return;
  pdpb::AdvanceTxnSafePointRequest request;
  request.set_target(target);
  using Response = pdpb::AdvanceTxnSafePointResponse;
  pdchannel::Call<Response>(process_->driver.pd(), "/pdpb.PD/AdvanceTxnSafePoint",
                            std::move(request), process_->options.timeout,
                            [done = std::move(done)](const absl::StatusOr<Response>& r) mutable {
                              if (!r.ok()) return std::move(done)(r.status());
                              std::move(done)(r->new_txn_safe_point());
                            });
}

void ClientNode::SetBarrier(const std::string& id, uint64_t at, Callback<absl::Status> done) {
  if (ended_) return;
  pdpb::SetGCBarrierRequest request;
  request.set_barrier_id(id);
  request.set_barrier_ts(at);
  request.set_ttl_seconds(std::numeric_limits<int64_t>::max());
  Tell<pdpb::SetGCBarrierResponse>(&process_->driver.pd(), "/pdpb.PD/SetGCBarrier",
                                   std::move(request), process_->options.timeout, std::move(done));
}

void ClientNode::DeleteBarrier(const std::string& id, Callback<absl::Status> done) {
  if (ended_) return;
  pdpb::DeleteGCBarrierRequest request;
  request.set_barrier_id(id);
  Tell<pdpb::DeleteGCBarrierResponse>(&process_->driver.pd(), "/pdpb.PD/DeleteGCBarrier",
                                      std::move(request), process_->options.timeout,
                                      std::move(done));
}

Executor* ClientNode::strand() const { return process_->strand.get(); }

void ClientNode::Get(const std::string& key, ReadFrom from,
                     Callback<absl::StatusOr<std::optional<std::string>>> done) {
  if (ended_) return;
  kvrpcpb::RawGetRequest request;
  request.set_key(key);
  using Response = kvrpcpb::RawGetResponse;
  std::make_shared<client::PointTask<client::RawGetMethod>>(
      from == ReadFrom::kAny ? &process_->any_replica : process_->driver.context(), key,
      process_->Deadline(), std::move(request),
      [done = std::move(done)](absl::StatusOr<Response> response) mutable {
        if (!response.ok()) return std::move(done)(response.status());
        if (response->not_found()) return std::move(done)(std::nullopt);
        std::move(done)(std::move(*response->mutable_value()));
      })
      ->Start();
}

void ClientNode::Put(const std::string& key, const std::string& value, Callback<Sent> done) {
  if (ended_) return;
  kvrpcpb::RawPutRequest request;
  request.set_key(key);
  request.set_value(value);
  request.set_for_cas(true);  // It meets compare-and-swaps.
  std::make_shared<CountedTask<client::RawPutMethod>>(
      process_->driver.context(), key, process_->Deadline(), std::move(request), std::move(done))
      ->Start();
}

void ClientNode::Delete(const std::string& key, Callback<Sent> done) {
  if (ended_) return;
  kvrpcpb::RawDeleteRequest request;
  request.set_key(key);
  request.set_for_cas(true);
  std::make_shared<CountedTask<client::RawDeleteMethod>>(
      process_->driver.context(), key, process_->Deadline(), std::move(request), std::move(done))
      ->Start();
}

void ClientNode::DeleteRange(const std::string& start, const std::string& end,
                             Callback<absl::Status> done) {
  if (ended_) return;
  std::make_shared<client::RangeWalk<client::DeleteWalker>>(
      process_->driver.context(), process_->Deadline(), KeyRange{start, end}, false,
      client::DeleteWalker(),
      [done = std::move(done)](const absl::StatusOr<client::DeleteWalker::Output>& result) mutable {
        std::move(done)(result.status());
      })
      ->Start();
}

void ClientNode::Swap(const std::string& key, const std::optional<std::string>& expected,
                      const std::string& value, Callback<absl::StatusOr<client::SwapResult>> done) {
  if (ended_) return;
  kvrpcpb::RawCASRequest request;
  request.set_key(key);
  request.set_value(value);
  request.set_previous_not_exist(!expected.has_value());
  if (expected.has_value()) request.set_previous_value(*expected);
  using Response = kvrpcpb::RawCASResponse;
  std::make_shared<client::PointTask<client::RawCompareAndSwapMethod>>(
      process_->driver.context(), key, process_->Deadline(), std::move(request),
      [done = std::move(done)](absl::StatusOr<Response> response) mutable {
        if (!response.ok()) return std::move(done)(response.status());
        client::SwapResult result{.swapped = response->succeed()};
        if (!response->previous_not_exist()) {
          result.previous = std::move(*response->mutable_previous_value());
        }
        std::move(done)(std::move(result));
      })
      ->Start();
}

void ClientNode::Scan(const std::string& start, const std::string& end, uint32_t limit,
                      bool reversed, Callback<absl::StatusOr<std::vector<std::string>>> done) {
  if (ended_) return;
  using Pairs = std::vector<client::KeyValue>;
  client::ScanWalker walker{.limit = limit, .key_only = true, .reverse = reversed};
  std::make_shared<client::RangeWalk<client::ScanWalker>>(
      process_->driver.context(), process_->Deadline(), KeyRange{start, end}, reversed,
      std::move(walker),
      [done = std::move(done)](absl::StatusOr<Pairs> pairs) mutable {
        if (!pairs.ok()) return std::move(done)(pairs.status());
        std::vector<std::string> keys;
        for (auto& [key, value] : *pairs) keys.push_back(std::move(key));
        std::move(done)(std::move(keys));
      })
      ->Start();
}

}  // namespace tikv::sim
