#include "client/driver/async_raw.h"

#include <algorithm>

#include "client/driver/fan_out.h"
#include "client/driver/raw_walkers.h"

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

auto StatusOnly(Callback<absl::Status> done) {
  return [done = std::move(done)](const auto& result) mutable { std::move(done)(result.status()); };
}

// Gives `done` an error as it is, and a response after `convert`.
template <class T>
auto Converting(AsyncRaw::Done<T> done, auto convert) {
  return [done = std::move(done), convert](auto response) mutable {
    if (!response.ok()) return std::move(done)(response.status());
    std::move(done)(convert(*response));
  };
}

}  // namespace

absl::Status AsyncRaw::CheckOptions(const ClientOptions& options) {
  RETURN_IF_ERROR(CheckReplicaOptions(options.replicas));
  if (!options.replicas.labels.empty() && !options.replicas.follower_reads) {
    return InvalidArgument("a raw client uses replicas.labels only with replicas.follower_reads");
  }
  if (!options.keyspace.empty() && options.api_version == ApiVersion::kV1Ttl) {
    return InvalidArgument("a keyspace needs API version 2");
  }
  return ClientThread::Check(options.pd_endpoints, TlsFilesOf(options));
}

AsyncRaw::AsyncRaw(ClientOptions options)
    : options_(std::move(options)),
      thread_(TlsFilesOf(options_), options_.connections_per_store),
      driver_(std::make_unique<RawDriver>(
          options_, thread_.pools(), &thread_.strand(), &thread_.clock(),
          Random(static_cast<uint64_t>(thread_.clock().Wall().nanos), "client"))) {}

void AsyncRaw::Connect(Callback<absl::Status> done) {
  auto on_leader = [this, done = std::move(done)](const absl::Status& found) mutable {
    if (!found.ok())
      return std::move(done)(Unavailable("no PD member answers: {}", Message(found)));
    cluster_id_ = driver_->pd().cluster_id().value;
    if (options_.keyspace.empty()) return std::move(done)(absl::OkStatus());
    LookUpKeyspace(driver_->pd(), options_.keyspace, options_.connect_timeout,
                   [this, done = std::move(done)](const absl::StatusOr<uint32_t>& id) mutable {
                     if (id.ok()) driver_->UseKeyspace(*id);
                     std::move(done)(id.status());
                   });
  };
  driver_->pd().WaitForLeader(options_.connect_timeout, std::move(on_leader));
}

void AsyncRaw::Stop() {
  thread_.Stop([this] { driver_->Close(); });
  driver_.reset();
}

CallDeadline AsyncRaw::DeadlineOf(const RawCall& call) {
  return {thread_.clock().Now() + (call.timeout.count() > 0 ? call.timeout : options_.timeout),
          call.stop};
}

template <class Method>
void AsyncRaw::Point(std::string_view key, typename Method::Request request, const RawCall& call,
                     Done<typename Method::Response> done) {
  if (driver_ == nullptr)
    return std::move(done)(Cancelled("the client is closing"));  // From a last callback.
  std::string wire = driver_->codec().Key(key);
  request.set_key(wire);
  if (!call.column_family.empty()) request.set_cf(call.column_family);
  std::make_shared<PointTask<Method>>(driver_->context(), std::move(wire), DeadlineOf(call),
                                      std::move(request), std::move(done))
      ->Start();
}

template <class Traits>
void AsyncRaw::Spread(typename Traits::Method::Request base,
                      std::vector<typename Traits::Item> items, const RawCall& call,
                      Done<typename Traits::Output> done) {
  base.set_cf(call.column_family);
  std::make_shared<FanOut<Traits>>(driver_->context(), DeadlineOf(call), std::move(base),
                                   std::move(done))
      ->Start(std::move(items));
}

template <class Walker>
void AsyncRaw::Walk(const KeyRange& range, bool reverse, Walker walker, const RawCall& call,
                    Done<typename Walker::Output> done) {
  const RawCodec& codec = driver_->codec();
  std::make_shared<RangeWalk<Walker>>(driver_->context(), DeadlineOf(call),
                                      KeyRange{codec.Key(range.start), codec.RangeEnd(range.end)},
                                      reverse, std::move(walker), std::move(done))
      ->Start();
}

std::vector<std::string> AsyncRaw::WireKeys(const std::vector<std::string>& keys) const {
  std::vector<std::string> wire;
  wire.reserve(keys.size());
  for (const std::string& key : keys) wire.push_back(driver_->codec().Key(key));
  std::sort(wire.begin(), wire.end());
  wire.erase(std::unique(wire.begin(), wire.end()), wire.end());
  return wire;
}

AsyncRaw::Pairs AsyncRaw::ToUser(Pairs pairs) const {
  for (KeyValue& pair : pairs) pair.first = driver_->codec().TakeUser(&pair.first);
  return pairs;
}

void AsyncRaw::Get(std::string_view key, const RawCall& call,
                   Done<std::optional<std::string>> done) {
  Point<RawGetMethod>(key, {}, call, Converting(std::move(done), [](kvrpcpb::RawGetResponse& r) {
                        return r.not_found() ? std::nullopt
                                             : std::optional(std::move(*r.mutable_value()));
                      }));
}

void AsyncRaw::Put(std::string_view key, std::string value, const RawCall& call,
                   Callback<absl::Status> done) {
  kvrpcpb::RawPutRequest request;
  request.set_value(std::move(value));
  request.set_ttl(static_cast<uint64_t>(call.ttl.count()));
  request.set_for_cas(call.atomic);
  Point<RawPutMethod>(key, std::move(request), call, StatusOnly(std::move(done)));
}

void AsyncRaw::Delete(std::string_view key, const RawCall& call, Callback<absl::Status> done) {
  kvrpcpb::RawDeleteRequest request;
  request.set_for_cas(call.atomic);
  Point<RawDeleteMethod>(key, std::move(request), call, StatusOnly(std::move(done)));
}

void AsyncRaw::BatchGet(const std::vector<std::string>& keys, const RawCall& call,
                        Done<Pairs> done) {
  Spread<BatchGetTraits>({}, WireKeys(keys), call,
                         Converting(std::move(done), [this](Pairs& pairs) {
                           std::sort(pairs.begin(), pairs.end());  // Regions answer in any order.
                           return ToUser(std::move(pairs));
                         }));
}

void AsyncRaw::BatchPut(Pairs pairs, const RawCall& call, Callback<absl::Status> done) {
  for (KeyValue& pair : pairs) pair.first = driver_->codec().Key(pair.first);
  // Of two values for one key the later one must win, and requests may overtake one another.
  std::ranges::stable_sort(pairs, {}, &KeyValue::first);
  const auto same_key = [](const KeyValue& a, const KeyValue& b) { return a.first == b.first; };
  pairs.erase(pairs.begin(), std::unique(pairs.rbegin(), pairs.rend(), same_key).base());
  RawBatchPutRequest base;
  base.set_for_cas(call.atomic);
  if (call.ttl.count() > 0) base.add_ttls(static_cast<uint64_t>(call.ttl.count()));
  Spread<BatchPutTraits>(std::move(base), std::move(pairs), call, StatusOnly(std::move(done)));
}

void AsyncRaw::BatchDelete(const std::vector<std::string>& keys, const RawCall& call,
                           Callback<absl::Status> done) {
  RawBatchDeleteRequest base;
  base.set_for_cas(call.atomic);
  Spread<BatchDeleteTraits>(std::move(base), WireKeys(keys), call, StatusOnly(std::move(done)));
}

void AsyncRaw::Scan(const KeyRange& range, uint32_t limit, bool reverse, const RawCall& call,
                    Done<Pairs> done) {
  if (limit == 0) return std::move(done)(Pairs());
  Walk(range, reverse, ScanWalker{limit, call.key_only, reverse, call.column_family, {}}, call,
       Converting(std::move(done), [this](Pairs& pairs) { return ToUser(std::move(pairs)); }));
}

void AsyncRaw::DeleteRange(const KeyRange& range, const RawCall& call,
                           Callback<absl::Status> done) {
  Walk(range, /*reverse=*/false, DeleteWalker{call.column_family, {}}, call,
       StatusOnly(std::move(done)));
}

void AsyncRaw::Checksum(const KeyRange& range, const RawCall& call, Done<RawChecksum> done) {
  Walk(range, /*reverse=*/false, ChecksumWalker{}, call, std::move(done));
}

void AsyncRaw::CompareAndSwap(std::string_view key, std::optional<std::string> expected,
                              std::string value, const RawCall& call, Done<SwapResult> done) {
  kvrpcpb::RawCASRequest request;
  request.set_value(std::move(value));
  request.set_ttl(static_cast<uint64_t>(call.ttl.count()));
  request.set_previous_not_exist(!expected.has_value());
  if (expected.has_value()) request.set_previous_value(*std::move(expected));
  const auto convert = [](kvrpcpb::RawCASResponse& response) {
    SwapResult result{.swapped = response.succeed()};
    if (!response.previous_not_exist())
      result.previous = std::move(*response.mutable_previous_value());
    return result;
  };
  Point<RawCompareAndSwapMethod>(key, std::move(request), call,
                                 Converting(std::move(done), convert));
}

void AsyncRaw::GetKeyTtl(std::string_view key, const RawCall& call,
                         Done<std::optional<std::chrono::seconds>> done) {
  Point<RawGetKeyTTLMethod>(key, {}, call, Converting(std::move(done), [](const auto& response) {
                              return response.not_found()
                                         ? std::nullopt
                                         : std::optional<std::chrono::seconds>(response.ttl());
                            }));
}

}  // namespace tikv::client
