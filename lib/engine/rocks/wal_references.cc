#include "lib/engine/rocks/wal_references.h"

#include "lib/base/bytes.h"
#include "lib/base/check.h"
#include "lib/base/status.h"
#include "lib/engine/rocks/iterator.h"
#include "lib/engine/rocks/status.h"

namespace tikv::engine {
namespace {

constexpr size_t kSequenceBytes = 8;  // At the start of a record; the count of changes follows.
constexpr char kLogDataTag = 0x3, kBeginPrepareTag = 0x9;

absl::StatusOr<std::string_view> TakePiece(std::string_view* in) {
  if (const auto piece = GetLengthPrefixed(in)) return *piece;
  return DataLoss("a write-ahead log record is malformed");
}

std::string Abbreviate(std::string_view rep, uint32_t count,
                       std::span<const LoggedChanges> logged) {
  std::string out;
  PutVarint(&out, count);
  size_t from = WriteBatch::kRepHeaderSize;
  for (const LoggedChanges& changes : logged) {
    CHECK(from <= changes.begin.size && changes.begin.size <= changes.end.size &&
          changes.end.size <= rep.size());
    PutLengthPrefixed(&out, rep.substr(from, changes.begin.size - from));
    PutLengthPrefixed(&out, changes.reference);
    from = changes.end.size;
  }
  PutLengthPrefixed(&out, rep.substr(from));
  return out;
}

// Copies a record's changes.  Concurrent writes share a record, so it may mix both kinds of batch.
class Expansion final : public rocksdb::WriteBatch::Handler, private WriteBatch::Visitor {
 public:
  explicit Expansion(const ReferenceResolver* resolve) : resolve_(*resolve) {}

  absl::StatusOr<std::string> Run(const rocksdb::WriteBatch& record) {
    RETURN_IF_ERROR(FromRocks(record.Iterate(this), "replay"));
    if (!status_.ok()) return status_;
    std::string rep = out_.TakeRep();
    rep.replace(0, kSequenceBytes, record.Data(), 0, kSequenceBytes);
    return rep;
  }

 private:
  using Slice = rocksdb::Slice;
  using Handler::Delete, Handler::Put;

  rocksdb::Status PutCF(uint32_t cf, const Slice& key, const Slice& value) override {
    Put(static_cast<Cf>(cf), ToView(key), ToView(value));
    return {};
  }
  rocksdb::Status DeleteCF(uint32_t cf, const Slice& key) override {
    Delete(static_cast<Cf>(cf), ToView(key));
    return {};
  }
  rocksdb::Status DeleteRangeCF(uint32_t cf, const Slice& begin, const Slice& end) override {
    DeleteRange(static_cast<Cf>(cf), ToView(begin), ToView(end));
    return {};
  }
  rocksdb::Status MarkBeginPrepare(bool) override { return {}; }
  void LogData(const Slice& data) override { status_.Update(Expand(ToView(data))); }

  void Put(Cf cf, std::string_view key, std::string_view value) override {
    out_.Put(cf, key, value);
  }
  void Delete(Cf cf, std::string_view key) override { out_.Delete(cf, key); }
  void DeleteRange(Cf cf, std::string_view begin, std::string_view end) override {
    out_.DeleteRange(cf, begin, end);
  }

  absl::Status Expand(std::string_view in) {
    const uint64_t expected = out_.count() + GetVarint(&in).value_or(0);
    for (;;) {
      ASSIGN_OR_RETURN(const std::string_view literal, TakePiece(&in));
      WriteBatch::ForEach(std::string(WriteBatch::kRepHeaderSize, '\0').append(literal), this);
      if (in.empty()) break;
      ASSIGN_OR_RETURN(const std::string_view reference, TakePiece(&in));
      RETURN_IF_ERROR(resolve_(reference, &out_));
    }
    // Each change has a sequence number, and later records continue the sequence.
    if (out_.count() == expected) return absl::OkStatus();
    return DataLoss("a write-ahead log record has {} changes instead of {}", out_.count(),
                    expected);
  }

  const ReferenceResolver& resolve_;
  engine::WriteBatch out_;
  absl::Status status_;
};

}  // namespace

LentBatch::LentBatch(engine::WriteBatch* batch, std::span<const LoggedChanges> logged)
    : rocksdb::WriteBatch(batch->TakeRep()), owner_(batch) {
  if (logged.empty()) return;
  constexpr size_t kHeaderBytes = engine::WriteBatch::kRepHeaderSize;
  std::string record(kHeaderBytes, '\0');
  record += {kBeginPrepareTag, kLogDataTag};
  PutLengthPrefixed(&record, Abbreviate(rep_, Count(), logged));
  // RocksDB logs a batch only up to this point, and the memtables ignore what is before it.
  rep_.swap(record);
  MarkWalTerminationPoint();
  rep_.swap(record);
  rep_.insert(kHeaderBytes, record, kHeaderBytes);
}

rocksdb::WalFilter::WalProcessingOption ReferenceExpander::LogRecordFound(
    unsigned long long, const std::string&, const rocksdb::WriteBatch& record, rocksdb::WriteBatch*,
    bool*) {
  if (resolve_ && HasReferences(record)) {
    absl::StatusOr<std::string> rep = Expansion(&resolve_).Run(record);
    // A record that is left as it is stops the opening.  To report it as corrupt would make RocksDB
    // discard the rest of the log.
    status_.Update(rep.status());
    // RocksDB takes no replacement with more changes, but replays the variable behind `record`.
    if (rep.ok()) const_cast<rocksdb::WriteBatch&>(record) = rocksdb::WriteBatch(*std::move(rep));
  }
  return WalProcessingOption::kContinueProcessing;
}

absl::Status ReferenceExpander::Finish() {
  resolve_ = nullptr;
  return status_;
}

}  // namespace tikv::engine
