// How a request and its reply become a LoadSample.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string_view>
#include <utility>

#include "lib/base/callback.h"
#include "proto/kvrpcpb.pb.h"
#include "server/load/load_sampler.h"
#include "server/service/method.h"

namespace tikv::server {

// The lowest and the highest of the keys that a request names. Points into the request.
class NamedKeys {
 public:
  // An empty key is an open end, which says nothing about where the work is.
  void Add(std::string_view key);
  // A sample of a request for these keys; what a read returns is still to be added.
  LoadSample Sample(Method method, const kvrpcpb::Context& context, uint32_t weight) const;

 private:
  std::string_view first_, last_;
  uint64_t keys_ = 0;
};

// A scan counts as its first key: its limit usually ends it long before its end key does.
template <class Request>
NamedKeys NamedKeysOf(const Request& request) {
  NamedKeys named;
  if constexpr (requires { request.key(); }) {
    named.Add(request.key());
  } else if constexpr (requires { request.start_key(); }) {
    named.Add(request.start_key());
  } else if constexpr (requires { request.pairs(0).key(); }) {
    for (const auto& pair : request.pairs()) named.Add(pair.key());
  } else if constexpr (requires { request.mutations(0); }) {
    for (const auto& mutation : request.mutations()) named.Add(mutation.key());
  } else if constexpr (requires { request.keys(0); }) {
    for (const auto& key : request.keys()) named.Add(key);
  } else if constexpr (requires { request.ranges(0).start_key(); }) {
    for (const auto& range : request.ranges()) named.Add(range.start_key());
  } else if constexpr (requires { request.ranges(0).start(); }) {
    for (const auto& range : request.ranges()) {
      named.Add(range.start());
      named.Add(range.end());
    }
  }
  return named;
}

// Notes how much a read has returned, or for the coprocessor has scanned.
template <class Response>
void MeasureRead(const Response& response, LoadSample* sample) {
  sample->bytes = response.ByteSizeLong();
  if constexpr (requires { response.pairs.size(); }) {
    sample->keys = response.pairs.size();
  } else if constexpr (requires { response.pairs_size(); }) {
    sample->keys = static_cast<uint64_t>(response.pairs_size());
  } else if constexpr (requires { response.other_error(); }) {
    const auto& scanned = response.exec_details_v2().scan_detail_v2();
    sample->keys = scanned.processed_versions();
    sample->bytes = std::max(sample->bytes, scanned.processed_versions_size());
  }
}

// Whether the region took the request. A conflict with another transaction is load all the same.
template <class Response>
bool WasServed(const Response& response) {
  if constexpr (requires { response.error().empty(); }) {
    if (!response.error().empty()) return false;
  } else if constexpr (requires { response.errors.kvs_size(); }) {
    if (response.errors.kvs_size() > 0) return false;
  }
  return !response.has_region_error();
}

// `done`, but it first hands `sampler` a sample of the request, which Pick gave `weight`.
template <class Response, class Request>
[[gnu::cold, gnu::noinline]] Callback<Response> Sampled(LoadSampler* sampler, Method method,
                                                        uint32_t weight, const Request& request,
                                                        Callback<Response> done) {
  LoadSample sample = NamedKeysOf(request).Sample(method, request.context(), weight);
  if (sample.write) sample.bytes = request.ByteSizeLong() - request.context().ByteSizeLong();
  return [sampler, sample = std::move(sample), done = std::move(done)](Response response) mutable {
    if (!sample.write) MeasureRead(response, &sample);
    sampler->Add(std::move(sample), WasServed(response));
    std::move(done)(std::move(response));
  };
}

}  // namespace tikv::server
