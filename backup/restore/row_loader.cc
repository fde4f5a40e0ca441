#include "backup/restore/row_loader.h"

#include <algorithm>
#include <span>

#include "backup/cluster/regions.h"
#include "backup/restore/file_loader.h"
#include "lib/base/memcomparable.h"
#include "lib/base/status.h"
#include "proto/extension_fields.h"
#include "protocol/keyspace.h"

namespace tikv::client {
namespace {

using Rows = std::span<const LogRow>;

// Of a stream with one answer.
class ReplyHandler final : public rpc::ClientStreamHandler {
 public:
  explicit ReplyHandler(Callback<absl::StatusOr<std::string>> done) : done_(std::move(done)) {}

  void OnMessage(std::string_view message) override { reply_ = message; }
  void OnClosed(const absl::Status& status) override {
    status.ok() ? std::move(done_)(std::move(reply_)) : std::move(done_)(status);
  }

 private:
  Callback<absl::StatusOr<std::string>> done_;
  std::string reply_;
};

// Shortens `rows`.
std::string TakeWriteRequest(Rows* rows) {
  constexpr size_t kMessageBytes = 256 << 10, kRowOverhead = 32;
  import_sstpb::WriteRequest request;
  replicapb::VersionFields versions;
  for (size_t bytes = 0; !rows->empty() && bytes < kMessageBytes; *rows = rows->subspan(1)) {
    const LogRow& row = rows->front();
    import_sstpb::Pair* pair = request.mutable_batch()->add_pairs();
    pair->mutable_key()->assign(row.key);
    pair->mutable_value()->assign(row.value.value_or(""));
    if (!row.value) pair->set_op(import_sstpb::Pair::Delete);
    versions.add_start_ts(row.start_ts);
    versions.add_commit_ts(row.commit_ts);
    bytes += pair->key().size() + pair->value().size() + kRowOverhead;
  }
  Extend(request.mutable_batch(), versions);
  return request.SerializeAsString();
}

absl::Status StageRows(ClusterLink* cluster, const std::string& address,
                       const import_sstpb::SSTMeta& meta, Rows rows) {
  std::shared_ptr<rpc::ClientStream> stream;
  const auto reply = cluster->threads().Await<absl::StatusOr<std::string>>([&](auto done) {
    stream = cluster->ChannelTo(address)->OpenStream(
        "/import_sstpb.ImportSST/Write", {.timeout = std::chrono::minutes(10)},
        std::make_unique<ReplyHandler>(std::move(done)), {.max_pending_bytes = INT32_MAX});
    import_sstpb::WriteRequest first;
    *first.mutable_meta() = meta;
    stream->Send(first.SerializeAsString());
    for (Rows left = rows; !left.empty();) stream->Send(TakeWriteRequest(&left));
    stream->HalfClose();
  });
  RETURN_IF_ERROR(ImportStatus(reply.status()));
  import_sstpb::WriteResponse staged;
  if (staged.ParseFromString(*reply) && staged.metas_size() == 1 &&
      staged.metas(0).total_kvs() == rows.size())
    return absl::OkStatus();
  return DataLoss("it has not staged all {} rows", rows.size());
}

// Returns how many of the first rows it has loaded.
absl::StatusOr<size_t> LoadIntoRegion(ClusterLink* cluster, uint64_t fence,
                                      const RegionLeader& leader, Rows rows) {
  // Under API V2, the keys of a TiDB without a keyspace are those of V1.
  const auto api_of = [cluster](const LogRow& row) {
    return row.key.starts_with(protocol::kTxnKeyMode) ? cluster->api() : kvrpcpb::V1;
  };
  import_sstpb::SSTMeta meta = NewImportMeta(leader, api_of(rows.front()));
  meta.set_cf_name("write");
  rows = {rows.begin(), std::ranges::partition_point(rows, [&](const LogRow& row) {
            return api_of(row) == meta.api_version() &&
                   RangeSet::Before(EncodeMemcomparable(row.key), leader.region.end_key());
          })};
  absl::Status status = StageRows(cluster, leader.address, meta, rows);
  if (status.ok()) status = IngestStaged(cluster, leader, {meta}, fence);
  if (status.ok()) return rows.size();
  ClearStaged(cluster, leader, meta);
  return status;
}

// Skips the regions that have none of them.
absl::Status LoadSorted(ClusterLink* cluster, uint64_t fence, Rows rows) {
  while (!rows.empty()) {
    const std::string key = EncodeMemcomparable(rows.front().key);
    RETURN_IF_ERROR(
        VisitRegions(cluster, {key, key + '\0'}, [&](const RegionLeader& leader, const KeyRange&) {
          const absl::StatusOr<size_t> loaded = LoadIntoRegion(cluster, fence, leader, rows);
          rows = rows.subspan(loaded.value_or(0));
          return loaded.status();
        }));
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status RowLoader::Add(const LogRow& row) {
  row.AppendTo(rows_.get());
  return rows_->size() + ++count_ * sizeof(LogRow) < options_.batch_bytes ? absl::OkStatus()
                                                                          : StartBatch();
}

// In the order of the stores' records: each key's newest version comes first.
absl::StatusOr<std::vector<LogRow>> RowLoader::SortedRows() const {
  std::vector<LogRow> rows(count_);
  std::string_view rest = *rows_;
  for (LogRow& row : rows) {
    ASSIGN_OR_RETURN(row, LogRow::Take(&rest));
  }
  std::ranges::sort(rows, [](const LogRow& a, const LogRow& b) {
    const int order = a.key.compare(b.key);
    return order != 0 ? order < 0 : a.commit_ts > b.commit_ts;
  });
  const auto is_hidden = [this](const LogRow& a, const LogRow& b) {
    return (options_.commit_ts != 0 || a.commit_ts == b.commit_ts) && a.key == b.key;
  };
  rows.erase(std::unique(rows.begin(), rows.end(), is_hidden), rows.end());
  if (options_.commit_ts == 0) return rows;
  for (LogRow& row : rows) row.start_ts = row.commit_ts = options_.commit_ts;
  return rows;
}

absl::Status RowLoader::Flush() {
  if (count_ > 0) RETURN_IF_ERROR(StartBatch());
  return sender_.Join();
}

absl::Status RowLoader::StartBatch() {
  ASSIGN_OR_RETURN(std::vector<LogRow> sorted, SortedRows());
  RETURN_IF_ERROR(sender_.Join());
  count_ = 0;
  sender_.Start([this, rows = std::move(sorted),
                 bytes = std::exchange(rows_, std::make_unique<std::string>())]() mutable {
    return Send(std::move(rows), bytes->size());
  });
  return absl::OkStatus();
}

absl::Status RowLoader::Send(std::vector<LogRow> rows, size_t bytes) {
  constexpr size_t kMinSliceRows = 64, kSlicesPerStore = 12, kMaxSlices = 128;
  const MonotonicTime begin = cluster_.clock().Now();
  ASSIGN_OR_RETURN(const std::vector<metapb::Store> all_stores, cluster_.Stores());
  const size_t stores = std::max<size_t>(all_stores.size(), 1);
  if (options_.small_writes != nullptr)
    rows = options_.small_writes->Send(rows, options_.fence, all_stores);
  const size_t slices =
      std::min({1 + rows.size() / kMinSliceRows, kSlicesPerStore * stores, kMaxSlices});
  RETURN_IF_ERROR(cluster_.threads().ParallelFor(slices, slices, [&](size_t i) {
    const size_t first = rows.size() * i / slices, end = rows.size() * (i + 1) / slices;
    return LoadSorted(&cluster_, options_.fence, Rows(rows).subspan(first, end - first));
  }));
  if (options_.rate_limit != 0) {
    const std::chrono::milliseconds due(bytes * 1000 / stores / options_.rate_limit);
    cluster_.threads().Sleep(begin + due - cluster_.clock().Now());
  }
  return absl::OkStatus();
}

}  // namespace tikv::client
