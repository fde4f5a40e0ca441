#include "client/raw_client.h"

#include "client/driver/async_raw.h"
#include "lib/base/await.h"
#include "lib/base/bytes.h"
#include "lib/base/status.h"

namespace tikv::client {
namespace {

KeyRange RangeOf(std::string_view start, std::string_view end) {
  return {std::string(start), std::string(end)};
}

}  // namespace

std::string EndOfPrefix(std::string_view prefix) { return PrefixEnd(std::string(prefix)); }

class RawClient::Impl : public AsyncRaw {
 public:
  using AsyncRaw::AsyncRaw;

  template <class Result>
  Result Wait(auto method, const RawOptions& options, auto&&... arguments) {
    RETURN_IF_ERROR(fork_guard().Check());
    if (thread().strand().InThread())
      return FailedPrecondition("a callback must not make a blocking call");
    return Await<Result>([&](auto done) {
      (this->*method)(std::forward<decltype(arguments)>(arguments)..., {options}, std::move(done));
    });
  }
};

RawClient::RawClient(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}

RawClient::~RawClient() {
  if (!impl_->fork_guard().inherited()) impl_->Stop();  // Its last callbacks may use this object.
  DeleteUnlessInherited()(impl_.release());
}

absl::StatusOr<std::unique_ptr<RawClient>> RawClient::Connect(ClientOptions options) {
  RETURN_IF_ERROR(AsyncRaw::CheckOptions(options));
  auto impl = std::make_unique<Impl>(std::move(options));
  RETURN_IF_ERROR(Await<absl::Status>([&](auto done) { impl->Connect(std::move(done)); }));
  return std::unique_ptr<RawClient>(new RawClient(std::move(impl)));
}

uint64_t RawClient::cluster_id() const { return impl_->cluster_id(); }

void RawClient::GetAsync(std::string key, RawOptions o,
                         Callback<absl::StatusOr<std::optional<std::string>>> done) {
  if (impl_->fork_guard().inherited()) return std::move(done)(impl_->fork_guard().Check());
  impl_->Get(key, {std::move(o)}, std::move(done));
}

void RawClient::PutAsync(std::string key, std::string value, RawOptions o,
                         Callback<absl::Status> done) {
  if (impl_->fork_guard().inherited()) return std::move(done)(impl_->fork_guard().Check());
  impl_->Put(key, std::move(value), {std::move(o)}, std::move(done));
}

absl::StatusOr<std::optional<std::string>> RawClient::Get(std::string_view key,
                                                          const RawOptions& o) {
  return impl_->Wait<absl::StatusOr<std::optional<std::string>>>(&AsyncRaw::Get, o, key);
}

absl::Status RawClient::Put(std::string_view key, std::string_view value, const RawOptions& o) {
  return impl_->Wait<absl::Status>(&AsyncRaw::Put, o, key, std::string(value));
}

absl::Status RawClient::Delete(std::string_view key, const RawOptions& o) {
  return impl_->Wait<absl::Status>(&AsyncRaw::Delete, o, key);
}

absl::StatusOr<std::vector<KeyValue>> RawClient::BatchGet(const std::vector<std::string>& keys,
                                                          const RawOptions& o) {
  return impl_->Wait<absl::StatusOr<std::vector<KeyValue>>>(&AsyncRaw::BatchGet, o, keys);
}

absl::Status RawClient::BatchPut(const std::vector<KeyValue>& pairs, const RawOptions& o) {
  return impl_->Wait<absl::Status>(&AsyncRaw::BatchPut, o, pairs);
}

absl::Status RawClient::BatchDelete(const std::vector<std::string>& keys, const RawOptions& o) {
  return impl_->Wait<absl::Status>(&AsyncRaw::BatchDelete, o, keys);
}

absl::StatusOr<std::vector<KeyValue>> RawClient::Scan(std::string_view start, std::string_view end,
                                                      uint32_t limit, const RawOptions& o) {
  return impl_->Wait<absl::StatusOr<std::vector<KeyValue>>>(&AsyncRaw::Scan, o, RangeOf(start, end),
                                                            limit, /*reverse=*/false);
}

absl::StatusOr<std::vector<KeyValue>> RawClient::ReverseScan(std::string_view start,
                                                             std::string_view end, uint32_t limit,
                                                             const RawOptions& o) {
  return impl_->Wait<absl::StatusOr<std::vector<KeyValue>>>(&AsyncRaw::Scan, o, RangeOf(start, end),
                                                            limit, /*reverse=*/true);
}

absl::Status RawClient::DeleteRange(std::string_view start, std::string_view end,
                                    const RawOptions& o) {
  return impl_->Wait<absl::Status>(&AsyncRaw::DeleteRange, o, RangeOf(start, end));
}

absl::StatusOr<RawChecksum> RawClient::Checksum(std::string_view start, std::string_view end,
                                                const RawOptions& o) {
  return impl_->Wait<absl::StatusOr<RawChecksum>>(&AsyncRaw::Checksum, o, RangeOf(start, end));
}

absl::StatusOr<SwapResult> RawClient::CompareAndSwap(std::string_view key,
                                                     std::optional<std::string> expected,
                                                     std::string_view value, const RawOptions& o) {
  return impl_->Wait<absl::StatusOr<SwapResult>>(&AsyncRaw::CompareAndSwap, o, key,
                                                 std::move(expected), std::string(value));
}

absl::StatusOr<std::optional<std::chrono::seconds>> RawClient::GetKeyTtl(std::string_view key,
                                                                         const RawOptions& o) {
  return impl_->Wait<absl::StatusOr<std::optional<std::chrono::seconds>>>(&AsyncRaw::GetKeyTtl, o,
                                                                          key);
}

}  // namespace tikv::client
