#include "lib/engine/mem/mem_engine.h"

#include <mutex>

#include "lib/base/status.h"
#include "lib/engine/mem/changes_file.h"
#include "lib/engine/mem/journal.h"
#include "lib/engine/mem/store.h"

namespace tikv::engine {
namespace {

constexpr size_t kCopyBatchBytes = 64 << 10;

class MemEngine final : public KvEngine {
 public:
  MemEngine(FileSystem* fs, MemOptions options)
      : fs_(fs), journal_bytes_(options.journal_bytes), store_(std::move(options)) {}
  ~MemEngine() override { Close().IgnoreError(); }

  // Reads the folder, then begins it anew: what was read is durable, and no remnant of a torn end
  // can be taken for what comes next.
  absl::Status Open(const std::string& dir) {
    ASSIGN_OR_RETURN(journal_, Journal::Open(fs_, dir));
    RETURN_IF_ERROR(journal_->Load([&](std::string_view changes) { store_.Apply(changes); }));
    return CopyAll();
  }

  absl::StatusOr<bool> Get(Cf cf, std::string_view key, PinnedValue* value,
                           const ReadOptions& options) const override {
    return store_.Get(cf, key, value, options);
  }
  std::unique_ptr<Iterator> NewIterator(Cf cf, IteratorOptions options) const override {
    return store_.NewIterator(cf, std::move(options));
  }
  std::shared_ptr<const Snapshot> GetSnapshot() const override { return store_.NewSnapshot(); }

  absl::Status Write(WriteBatch* batch, const WriteOptions& options) override;
  absl::Status Sync() override;
  absl::Status Flush() override { return Sync(); }
  absl::Status DeleteFilesInRange(Cf cf, std::string_view begin, std::string_view end) override;
  absl::Status CompactRange(Cf, std::string_view, std::string_view) override {
    return absl::OkStatus();
  }
  absl::StatusOr<std::unique_ptr<SstWriter>> NewSstWriter(Cf cf, const std::string& path) override {
    return NewMemSstWriter(fs_, cf, path);
  }
  absl::Status IngestSst(Cf cf, const std::vector<std::string>& paths) override;
  absl::StatusOr<RangeEstimate> Estimate(Cf cf, std::string_view begin,
                                         std::string_view end) const override;

  std::vector<EngineStat> Stats() const override { return {}; }
  absl::Status background_error() const override {
    std::lock_guard lock(mutex_);
    return journal_ == nullptr ? absl::OkStatus() : journal_->failed();
  }
  absl::Status Close() override;

 private:
  // REQUIRES of these: the lock.
  absl::Status Log(std::string* changes, const WriteOptions& options);
  absl::Status WriteLocked(WriteBatch* batch, const WriteOptions& options);
  absl::Status ApplyDurably(const std::string& changes);
  absl::Status CopyAll();

  FileSystem* const fs_;
  const uint64_t journal_bytes_;
  Store store_;

  mutable std::mutex mutex_;  // Taken before the store's.  Guards what follows, and orders writes.
  std::unique_ptr<Journal> journal_;  // Null: nothing outlives us.
};

absl::Status MemEngine::Log(std::string* changes, const WriteOptions& options) {
  if (journal_ == nullptr) return absl::OkStatus();
  if (journal_->size() > journal_bytes_ + 3 * journal_->copy_size()) RETURN_IF_ERROR(CopyAll());
  RETURN_IF_ERROR(journal_->Append(changes));
  return options.sync ? journal_->Sync() : absl::OkStatus();
}

absl::Status MemEngine::Write(WriteBatch* batch, const WriteOptions& options) {
  store_.Stall(MemWait::kDisk);
  std::unique_lock lock(mutex_);
  absl::Status written = WriteLocked(batch, options);
  lock.unlock();
  store_.Stall(MemWait::kCpu);
  return written;
}

absl::Status MemEngine::WriteLocked(WriteBatch* batch, const WriteOptions& options) {
  std::string changes = batch->TakeRep();
  const absl::Status s = Log(&changes, options);
  if (s.ok()) store_.Apply(changes);
  batch->ReturnRep(std::move(changes));
  return s;
}

absl::Status MemEngine::CopyAll() {
  RETURN_IF_ERROR(journal_->BeginCopy());
  WriteBatch batch;
  const auto append = [&] {
    std::string changes = batch.TakeRep();
    const absl::Status s = journal_->Append(&changes);
    batch.ReturnRep(std::move(changes));
    return s;
  };
  for (const Cf cf : kAllCfs) {
    const auto it = store_.NewIterator(cf, {});
    for (it->SeekToFirst(); it->Valid(); it->Next()) {
      batch.Put(cf, it->key(), it->value());
      if (batch.byte_size() >= kCopyBatchBytes) RETURN_IF_ERROR(append());
    }
  }
  if (!batch.empty()) RETURN_IF_ERROR(append());
  return journal_->EndCopy();
}

absl::Status MemEngine::Sync() {
  std::lock_guard lock(mutex_);
  return journal_ == nullptr ? absl::OkStatus() : journal_->Sync();
}

// As files of RocksDB go and come: durable at once, whatever becomes of earlier writes.
absl::Status MemEngine::ApplyDurably(const std::string& changes) {
  if (journal_ != nullptr) RETURN_IF_ERROR(journal_->AppendNote(changes));
  store_.Apply(changes);
  return absl::OkStatus();
}

// RocksDB has files inside the range, which it drops, and files that reach beyond it, which it
// keeps: the keys in the middle are gone for good while a power cut may bring back those at the
// ends.
absl::Status MemEngine::DeleteFilesInRange(Cf cf, std::string_view begin, std::string_view end) {
  std::lock_guard lock(mutex_);
  std::vector<std::string> keys;
  {
    const auto it = NewIterator(cf, {.lower = std::string(begin), .upper = std::string(end)});
    for (it->SeekToFirst(); it->Valid(); it->Next()) keys.emplace_back(it->key());
  }
  if (keys.empty()) return absl::OkStatus();
  WriteBatch middle, ends;
  for (size_t i = 1; i + 1 < keys.size(); ++i) middle.Delete(cf, keys[i]);
  if (!middle.empty()) RETURN_IF_ERROR(ApplyDurably(middle.TakeRep()));
  ends.Delete(cf, keys.front());
  ends.Delete(cf, keys.back());
  return WriteLocked(&ends, {});
}

absl::Status MemEngine::IngestSst(Cf cf, const std::vector<std::string>& paths) {
  if (paths.empty()) return absl::OkStatus();
  std::string changes;
  for (const std::string& path : paths) {
    ASSIGN_OR_RETURN(const ChangesFile file, ReadChangesFile(fs_, path));
    if (file.number != static_cast<uint64_t>(cf)) {
      return InvalidArgument("{} was not made for column family {}", path, CfName(cf));
    }
    changes.append(file.changes, changes.empty() ? 0 : WriteBatch::kRepHeaderSize);
  }
  {
    std::lock_guard lock(mutex_);
    RETURN_IF_ERROR(ApplyDurably(changes));
  }
  for (const std::string& path : paths) fs_->Remove(path).IgnoreError();
  return absl::OkStatus();
}

absl::StatusOr<RangeEstimate> MemEngine::Estimate(Cf cf, std::string_view begin,
                                                  std::string_view end) const {
  RangeEstimate total;
  const auto it = NewIterator(cf, {.lower = std::string(begin), .upper = std::string(end)});
  for (it->SeekToFirst(); it->Valid(); it->Next()) {
    total.bytes += it->key().size() + it->value().size();
    ++total.keys;
  }
  return total;
}

absl::Status MemEngine::Close() {
  std::lock_guard lock(mutex_);
  if (journal_ == nullptr) return absl::OkStatus();
  const absl::Status s = journal_->failed();
  journal_.reset();
  return s;
}

}  // namespace

std::unique_ptr<KvEngine> NewMemEngine(FileSystem* fs) {
  return std::make_unique<MemEngine>(fs, MemOptions());
}

absl::StatusOr<std::unique_ptr<KvEngine>> OpenMemEngine(FileSystem* fs, const std::string& dir,
                                                        MemOptions options) {
  auto engine = std::make_unique<MemEngine>(fs, std::move(options));
  RETURN_IF_ERROR(engine->Open(dir));
  return engine;
}

}  // namespace tikv::engine
