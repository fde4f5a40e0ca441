#include "client/raw_client.h"

#include "client/driver/fan_out.h"
#include "client/driver/raw_driver.h"
#include "client/driver/raw_walkers.h"
#include "lib/base/await.h"
#include "lib/env/posix/clock.h"
#include "lib/env/posix/thread_executor.h"
#include "lib/tls/source.h"

namespace tikv::client {
namespace {

using kvrpcpb::RawBatchDeleteRequest;
using kvrpcpb::RawBatchGetRequest;
using kvrpcpb::RawBatchPutRequest;

// How FanOut spreads the three batch calls; see there.
struct BatchGetTraits {
  using Method = RawBatchGetMethod;
  using Item = std::string;
  using Output = std::vector<KeyValue>;
  static const std::string& Key(const Item& key) { return key; }
  static size_t Size(const Item& key) { return key.size(); }
  static void Add(RawBatchGetRequest* request, const Item& key) { request->add_keys(key); }
  static void Collect(kvrpcpb::RawBatchGetResponse* response, Output* out) {
    for (auto& pair : *response->mutable_pairs()) {
      out->emplace_back(std::move(*pair.mutable_key()), std::move(*pair.mutable_value()));
    }
  }
};

struct BatchPutTraits {
  using Method = RawBatchPutMethod;
  using Item = KeyValue;
  struct Output {};
  static const std::string& Key(const Item& pair) { return pair.first; }
  static size_t Size(const Item& pair) { return pair.first.size() + pair.second.size(); }
  static void Add(RawBatchPutRequest* request, const Item& pair) {
    auto* added = request->add_pairs();
    added->set_key(pair.first);
    added->set_value(pair.second);
  }
  static void Collect(kvrpcpb::RawBatchPutResponse*, Output*) {}
};

struct BatchDeleteTraits {
  using Method = RawBatchDeleteMethod;
  using Item = std::string;
  struct Output {};
  static const std::string& Key(const Item& key) { return key; }
  static size_t Size(const Item& key) { return key.size(); }
  static void Add(RawBatchDeleteRequest* request, const Item& key) { request->add_keys(key); }
  static void Collect(kvrpcpb::RawBatchDeleteResponse*, Output*) {}
};

}  // namespace

// Declared in the order in which things may outlive one another: users last.
class RawClient::Impl {
 public:
  explicit Impl(ClientOptions o)
      : options(std::move(o)),
        timers({.name = "client-timer"}, &clock),
        pools(OpenPools(options)),
        driver(options, Borrow(pools), &timers, &clock,
               Random(static_cast<uint64_t>(clock.Wall().nanos), "client")),
        codec(driver.codec()) {}

  // Calls under way hold nothing but pointers to what is below: all of them must have ended before
  // any of it goes.
  ~Impl() {
    timers.Stop();   // Drops, and thereby ends, what waits for PD or for another attempt,
    driver.Close();  // what waits for a store,
    pools.clear();   // and what runs on a completion thread.
  }

  absl::Status OpenKeyspace() {
    ASSIGN_OR_RETURN(const uint32_t id, Await<absl::StatusOr<uint32_t>>([&](auto done) {
                       LookUpKeyspace(driver.pd(), options.keyspace, options.connect_timeout,
                                      std::move(done));
                     }));
    driver.UseKeyspace(id);
    return absl::OkStatus();
  }

  MonotonicTime Deadline(const RawOptions& o) {
    return clock.Now() + (o.timeout.count() > 0 ? o.timeout : options.timeout);
  }

  // Adds the key and the column family to `request`.
  template <class Method>
  void Point(std::string_view key, typename Method::Request request, const RawOptions& o,
             typename PointTask<Method>::Result done) {
    std::string wire = codec.Key(key);
    request.set_key(wire);
    request.set_cf(o.column_family);
    std::make_shared<PointTask<Method>>(driver.context(), std::move(wire), Deadline(o),
                                        std::move(request), std::move(done))
        ->Start();
  }

  template <class Method>
  auto PointAndWait(std::string_view key, typename Method::Request request, const RawOptions& o) {
    return Await<absl::StatusOr<typename Method::Response>>(
        [&](auto done) { Point<Method>(key, std::move(request), o, std::move(done)); });
  }

  template <class Traits>
  absl::StatusOr<typename Traits::Output> Spread(typename Traits::Method::Request base,
                                                 std::vector<typename Traits::Item> items,
                                                 const RawOptions& o) {
    return Await<absl::StatusOr<typename Traits::Output>>([&](auto done) {
      std::make_shared<FanOut<Traits>>(driver.context(), Deadline(o), std::move(base),
                                       std::move(done))
          ->Start(std::move(items));
    });
  }

  template <class Walker>
  absl::StatusOr<typename Walker::Output> Walk(std::string_view start, std::string_view end,
                                               bool downwards, Walker walker, const RawOptions& o) {
    return Await<absl::StatusOr<typename Walker::Output>>([&](auto done) {
      std::make_shared<RangeWalk<Walker>>(driver.context(), Deadline(o),
                                          KeyRange{codec.Key(start), codec.RangeEnd(end)},
                                          downwards, std::move(walker), std::move(done))
          ->Start();
    });
  }

  absl::StatusOr<std::vector<KeyValue>> Scan(std::string_view start, std::string_view end,
                                             uint32_t limit, bool reverse, const RawOptions& o) {
    if (limit == 0) return std::vector<KeyValue>();
    auto pairs =
        Walk(start, end, reverse, ScanWalker{limit, o.key_only, reverse, o.column_family, {}}, o);
    if (pairs.ok()) ToUser(&*pairs);
    return pairs;
  }

  void ToUser(std::vector<KeyValue>* pairs) const {
    if (codec.version() != ApiVersion::kV2) return;
    for (KeyValue& pair : *pairs) pair.first = codec.User(pair.first);
  }

  std::vector<std::string> WireKeys(const std::vector<std::string>& keys) const {
    std::vector<std::string> wire;
    wire.reserve(keys.size());
    for (const std::string& key : keys) wire.push_back(codec.Key(key));
    std::sort(wire.begin(), wire.end());
    wire.erase(std::unique(wire.begin(), wire.end()), wire.end());
    return wire;
  }

  const ClientOptions options;
  PosixClock clock;
  ThreadExecutor timers;
  std::vector<std::unique_ptr<rpc::ChannelPool>> pools;
  RawDriver driver;
  const RawCodec& codec;
};

RawClient::RawClient(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
RawClient::~RawClient() = default;

absl::StatusOr<std::unique_ptr<RawClient>> RawClient::Connect(ClientOptions options) {
  if (options.pd_endpoints.empty()) return InvalidArgument("no PD endpoint given");
  RETURN_IF_ERROR(CheckReplicaOptions(options.replicas));
  if (!options.replicas.labels.empty() && !options.replicas.follower_reads) {
    return InvalidArgument("a raw client uses replicas.labels only with replicas.follower_reads");
  }
  if (!options.keyspace.empty() && options.api_version == ApiVersion::kV1Ttl) {
    return InvalidArgument("a keyspace needs API version 2");
  }
  RETURN_IF_ERROR(tls::CheckFiles(TlsFilesOf(options), tls::Side::kClient));
  auto impl = std::make_unique<Impl>(std::move(options));
  const absl::Status found = Await<absl::Status>([&](auto done) {
    impl->driver.pd().WaitForLeader(impl->options.connect_timeout, std::move(done));
  });
  if (!found.ok()) return Unavailable("no PD member answers: {}", Message(found));
  if (!impl->options.keyspace.empty()) RETURN_IF_ERROR(impl->OpenKeyspace());
  return std::unique_ptr<RawClient>(new RawClient(std::move(impl)));
}

uint64_t RawClient::cluster_id() const { return impl_->driver.pd().cluster_id().value; }

void RawClient::GetAsync(std::string key, RawOptions o,
                         Callback<absl::StatusOr<std::optional<std::string>>> done) {
  impl_->Point<RawGetMethod>(
      key, {}, o,
      [done = std::move(done)](absl::StatusOr<kvrpcpb::RawGetResponse> response) mutable {
        if (!response.ok()) return std::move(done)(response.status());
        if (response->not_found()) return std::move(done)(std::nullopt);
        std::move(done)(std::move(*response->mutable_value()));
      });
}

void RawClient::PutAsync(std::string key, std::string value, RawOptions o,
                         Callback<absl::Status> done) {
  kvrpcpb::RawPutRequest request;
  request.set_value(std::move(value));
  request.set_ttl(static_cast<uint64_t>(o.ttl.count()));
  request.set_for_cas(o.atomic);
  impl_->Point<RawPutMethod>(
      key, std::move(request), o,
      [done = std::move(done)](const absl::StatusOr<kvrpcpb::RawPutResponse>& response) mutable {
        std::move(done)(response.status());
      });
}

absl::StatusOr<std::optional<std::string>> RawClient::Get(std::string_view key,
                                                          const RawOptions& o) {
  return Await<absl::StatusOr<std::optional<std::string>>>(
      [&](auto done) { GetAsync(std::string(key), o, std::move(done)); });
}

absl::Status RawClient::Put(std::string_view key, std::string_view value, const RawOptions& o) {
  return Await<absl::Status>(
      [&](auto done) { PutAsync(std::string(key), std::string(value), o, std::move(done)); });
}

absl::Status RawClient::Delete(std::string_view key, const RawOptions& o) {
  kvrpcpb::RawDeleteRequest request;
  request.set_for_cas(o.atomic);
  return impl_->PointAndWait<RawDeleteMethod>(key, std::move(request), o).status();
}

absl::StatusOr<std::vector<KeyValue>> RawClient::BatchGet(const std::vector<std::string>& keys,
                                                          const RawOptions& o) {
  RawBatchGetRequest base;
  base.set_cf(o.column_family);
  auto pairs = impl_->Spread<BatchGetTraits>(std::move(base), impl_->WireKeys(keys), o);
  if (!pairs.ok()) return pairs;
  impl_->ToUser(&*pairs);
  std::sort(pairs->begin(), pairs->end());  // Regions answer in any order.
  return pairs;
}

absl::Status RawClient::BatchPut(const std::vector<KeyValue>& pairs, const RawOptions& o) {
  std::vector<KeyValue> wire;
  wire.reserve(pairs.size());
  for (const KeyValue& pair : pairs) wire.emplace_back(impl_->codec.Key(pair.first), pair.second);
  // Stable: of two values for one key the later one must win, as in a loop of puts.
  std::stable_sort(wire.begin(), wire.end(),
                   [](const KeyValue& a, const KeyValue& b) { return a.first < b.first; });
  RawBatchPutRequest base;
  base.set_cf(o.column_family);
  base.set_for_cas(o.atomic);
  if (o.ttl.count() > 0) base.add_ttls(static_cast<uint64_t>(o.ttl.count()));
  return impl_->Spread<BatchPutTraits>(std::move(base), std::move(wire), o).status();
}

absl::Status RawClient::BatchDelete(const std::vector<std::string>& keys, const RawOptions& o) {
  RawBatchDeleteRequest base;
  base.set_cf(o.column_family);
  base.set_for_cas(o.atomic);
  return impl_->Spread<BatchDeleteTraits>(std::move(base), impl_->WireKeys(keys), o).status();
}

absl::StatusOr<std::vector<KeyValue>> RawClient::Scan(std::string_view start, std::string_view end,
                                                      uint32_t limit, const RawOptions& o) {
  return impl_->Scan(start, end, limit, /*reverse=*/false, o);
}

absl::StatusOr<std::vector<KeyValue>> RawClient::ReverseScan(std::string_view start,
                                                             std::string_view end, uint32_t limit,
                                                             const RawOptions& o) {
  return impl_->Scan(start, end, limit, /*reverse=*/true, o);
}

absl::Status RawClient::DeleteRange(std::string_view start, std::string_view end,
                                    const RawOptions& o) {
  return impl_->Walk(start, end, /*downwards=*/false, DeleteWalker{o.column_family, {}}, o)
      .status();
}

absl::StatusOr<RawChecksum> RawClient::Checksum(std::string_view start, std::string_view end,
                                                const RawOptions& o) {
  return impl_->Walk(start, end, /*downwards=*/false, ChecksumWalker{}, o);
}

absl::StatusOr<SwapResult> RawClient::CompareAndSwap(std::string_view key,
                                                     std::optional<std::string> expected,
                                                     std::string_view value, const RawOptions& o) {
  kvrpcpb::RawCASRequest request;
  request.set_value(std::string(value));
  request.set_ttl(static_cast<uint64_t>(o.ttl.count()));
  request.set_previous_not_exist(!expected.has_value());
  if (expected.has_value()) request.set_previous_value(*std::move(expected));
  auto response = impl_->PointAndWait<RawCompareAndSwapMethod>(key, std::move(request), o);
  if (!response.ok()) return response.status();
  SwapResult result{.swapped = response->succeed()};
  if (!response->previous_not_exist())
    result.previous = std::move(*response->mutable_previous_value());
  return result;
}

absl::StatusOr<std::optional<std::chrono::seconds>> RawClient::GetKeyTtl(std::string_view key,
                                                                         const RawOptions& o) {
  ASSIGN_OR_RETURN(const auto response, impl_->PointAndWait<RawGetKeyTTLMethod>(key, {}, o));
  if (response.not_found()) return std::optional<std::chrono::seconds>();
  return std::optional<std::chrono::seconds>(response.ttl());
}

}  // namespace tikv::client
