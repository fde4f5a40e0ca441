// Reads at a timestamp.
#include "lib/engine/batch_prefetcher.h"
#include "server/storage/mvcc/snapshot_read.h"
#include "server/storage/txn/command.h"

namespace tikv::server {
namespace {

uint64_t SampleStep(const kvrpcpb::ScanRequest& request) {
  return std::max<uint64_t>(request.sample_step(), 1);
}

uint64_t RowsToRead(const kvrpcpb::ScanRequest& request) {
  return request.limit() == 0 ? 0 : (request.limit() - 1) * SampleStep(request) + 1;
}

}  // namespace

Plan PlanOf(const kvrpcpb::GetRequest& request) {
  return {.keys = {request.key()}, .read_ts = request.version(), .history_ts = request.version()};
}

Refusal Execute(const kvrpcpb::GetRequest& request, Scope* scope, kvrpcpb::GetResponse* response) {
  SnapshotRead read(&scope->reader, request.context(),
                    {.ts = request.version(),
                     .need_commit_ts = request.need_commit_ts(),
                     .known = &scope->known});
  std::optional<kvrpcpb::KvPair> pair = read.Get(scope->keys[0]);
  response->set_not_found(!pair);
  if (!pair) return {};
  if (pair->has_error()) return std::move(*pair->mutable_error());
  response->set_value(std::move(*pair->mutable_value()));
  response->set_commit_ts(pair->commit_ts());
  return {};
}

Plan PlanOf(const kvrpcpb::BatchGetRequest& request) {
  return {.keys = KeysOf(request.keys()),
          .read_ts = request.version(),
          .history_ts = request.version()};
}

Refusal Execute(const kvrpcpb::BatchGetRequest& request, Scope* scope,
                kvrpcpb::BatchGetResponse* response) {
  SnapshotRead read(&scope->reader, request.context(),
                    {.ts = request.version(),
                     .need_commit_ts = request.need_commit_ts(),
                     .known = &scope->known});
  const auto is_cached = [&](size_t i) {
    return scope->reader.IsCached(scope->keys[i], request.version());
  };
  engine::BatchPrefetcher prefetcher(scope->keys.size());
  for (size_t i = 0; i < scope->keys.size(); ++i) {
    prefetcher.Before(i, is_cached);
    if (auto pair = read.Get(scope->keys[i])) *response->add_pairs() = *std::move(pair);
  }
  return {};
}

Plan PlanOf(const kvrpcpb::ScanRequest& request) {
  RequestBounds range{request.start_key(), request.end_key()};
  if (request.reverse()) std::swap(range.lower, range.upper);
  return {.range = range,
          .range_rows = RowsToRead(request),
          .read_ts = request.version(),
          .history_ts = request.version()};
}

Refusal Execute(const kvrpcpb::ScanRequest& request, Scope* scope, ScanPairsResponse* response) {
  MvccReader& reader = scope->reader;
  reader.Fail(reader.view().CheckScan(scope->span.lower, scope->span.upper, request.reverse()));
  if (request.limit() == 0) return {};
  SnapshotRead read(
      &reader, request.context(),
      {.ts = request.version(), .key_only = request.key_only(), .known = &scope->known});
  EncodedPairs& pairs = response->pairs;
  uint64_t found = 0;
  read.Scan(request.reverse(), RowsToRead(request), [&](const ScannedPair& pair) {
    if (pair.error != nullptr) {
      pairs.AddError(*pair.error);
    } else if (found++ % SampleStep(request) == 0) {
      pairs.Add(pair.key, pair.value);
      if (found == 1) pairs.Expect(request.limit());
    }
    return pairs.size() < request.limit();
  });
  return {};
}

}  // namespace tikv::server
