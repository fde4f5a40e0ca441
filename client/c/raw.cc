// The raw calls of tikv.h.
#include "client/c/future.h"

using namespace tikv;          // NOLINT: the C functions cannot be inside.
using namespace tikv::client;  // NOLINT

namespace {

RawOptions ForWrite(uint32_t ttl_s = 0) {
  return {.ttl = std::chrono::seconds(ttl_s), .atomic = true};
}

template <class Method>
tikv_future* CallRaw(const tikv_client* client, Method method, RawOptions options,
                     auto... arguments) {
  if (client == nullptr) return Future::Failed(NullHandle());
  AsyncRaw* const raw = client->client->raw();
  if (raw == nullptr)
    return Future::Failed(InvalidArgument("raw calls need a client from tikv_connect_raw"));
  auto start = [raw, method, options = std::move(options),
                ... arguments = std::move(arguments)](const FuturePtr& future) mutable {
    (raw->*method)(std::move(arguments)..., {std::move(options), StopFlagOf(future)},
                   Finishing(future));
  };
  constexpr bool kSwaps = std::is_same_v<Method, decltype(&AsyncRaw::CompareAndSwap)>;
  return StartOnStrand(client, std::move(start), {.undetermined = kSwaps});
}

}  // namespace

tikv_future* tikv_raw_get(tikv_client* client, tikv_bytes key) {
  return CallRaw(client, &AsyncRaw::Get, {}, CopyOf(key));
}

tikv_future* tikv_raw_batch_get(tikv_client* client, const tikv_bytes* keys, size_t count) {
  return CallRaw(client, &AsyncRaw::BatchGet, {}, CopyOf(keys, count));
}

tikv_future* tikv_raw_scan(tikv_client* client, tikv_range range, uint32_t limit, uint32_t flags) {
  absl::StatusOr<ScanOptions> scan = ScanOf(range, flags);
  if (!scan.ok()) return Future::Failed(scan.status());
  return CallRaw(client, &AsyncRaw::Scan, {.key_only = scan->key_only},
                 KeyRange{scan->start, scan->end}, limit, scan->reverse);
}

tikv_future* tikv_raw_get_ttl(tikv_client* client, tikv_bytes key) {
  return CallRaw(client, &AsyncRaw::GetKeyTtl, {}, CopyOf(key));
}

tikv_future* tikv_raw_put(tikv_client* client, tikv_bytes key, tikv_bytes value, uint32_t ttl_s) {
  return CallRaw(client, &AsyncRaw::Put, ForWrite(ttl_s), CopyOf(key), CopyOf(value));
}

tikv_future* tikv_raw_batch_put(tikv_client* client, const tikv_pair* pairs, size_t count,
                                uint32_t ttl_s) {
  std::vector<KeyValue> copies;
  copies.reserve(count);
  for (size_t i = 0; i < count; ++i)
    copies.emplace_back(ViewOf(pairs[i].key), ViewOf(pairs[i].value));
  return CallRaw(client, &AsyncRaw::BatchPut, ForWrite(ttl_s), std::move(copies));
}

tikv_future* tikv_raw_delete(tikv_client* client, tikv_bytes key) {
  return CallRaw(client, &AsyncRaw::Delete, ForWrite(), CopyOf(key));
}

tikv_future* tikv_raw_batch_delete(tikv_client* client, const tikv_bytes* keys, size_t count) {
  return CallRaw(client, &AsyncRaw::BatchDelete, ForWrite(), CopyOf(keys, count));
}

tikv_future* tikv_raw_delete_range(tikv_client* client, tikv_range range) {
  return CallRaw(client, &AsyncRaw::DeleteRange, {}, CopyOf(range));
}

tikv_future* tikv_raw_compare_and_swap(tikv_client* client, tikv_bytes key,
                                       const tikv_bytes* expected, tikv_bytes value,
                                       uint32_t ttl_s) {
  return CallRaw(client, &AsyncRaw::CompareAndSwap, ForWrite(ttl_s), CopyOf(key),
                 expected == nullptr ? std::nullopt : std::optional(CopyOf(*expected)),
                 CopyOf(value));
}
