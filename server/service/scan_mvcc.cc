#include "server/service/scan_mvcc.h"

#include <atomic>

#include "lib/base/bytes.h"
#include "lib/base/memcomparable.h"
#include "lib/base/status.h"
#include "lib/rpc/typed.h"
#include "server/codec/keys.h"
#include "server/codec/records.h"
#include "server/codec/timestamp.h"
#include "server/storage/mvcc/key_error.h"

namespace tikv::server {
namespace {

constexpr size_t kMvccPageSteps = 4096;
constexpr size_t kMvccPageBytes = 1 << 20;
constexpr size_t kMaxMvccKeyBytes = 64 << 20;

bool ShowLock(std::string_view bytes, kvrpcpb::MvccLock* out) {
  const std::optional<LockRecord> record = LockRecord::Decode(bytes);
  if (!record) return false;
  const LockRecord& lock = record->PerTransaction().front();  // The message has room for one.
  out->set_type(OpOf(record->type));
  out->set_start_ts(lock.start_ts);
  out->set_primary(lock.primary);
  out->set_short_value(lock.short_value.value_or(""));
  out->set_ttl(lock.ttl_ms);
  out->set_for_update_ts(lock.for_update_ts);
  out->set_txn_size(lock.txn_size);
  out->set_use_async_commit(lock.async_commit);
  for (const std::string& secondary : lock.secondaries) out->add_secondaries(secondary);
  return true;
}

bool ShowWrite(std::string_view key, std::string_view bytes, kvrpcpb::MvccWrite* out) {
  const std::optional<WriteRecord> write = WriteRecord::Decode(bytes);
  if (!write) return false;
  out->set_type(OpOf(write->type));
  out->set_start_ts(write->start_ts);
  out->set_commit_ts(DecodeTimestamp(key));
  out->set_short_value(write->short_value.value_or(""));
  out->set_has_overlapped_rollback(write->overlapped_rollback);
  return true;
}

// Moves `it` past the entries of `key`, adding them to `info` and their size to `bytes`.
absl::Status CollectEntries(engine::Cf cf, engine::Iterator* it, const std::string& key,
                            kvrpcpb::MvccInfo* info, size_t* bytes) {
  const size_t suffix = cf == engine::Cf::kLock ? 0 : kTimestampBytes;
  for (; it->Valid() && it->key().starts_with(key); it->Next()) {
    *bytes += it->key().size() + it->value().size() + sizeof(kvrpcpb::MvccWrite);
    if (*bytes > kMaxMvccKeyBytes) {
      return ResourceExhausted("the versions of key {} exceed {}", Hex(key),
                               HumanBytes(kMaxMvccKeyBytes));
    }
    if (it->key().size() != key.size() + suffix) continue;
    if (cf == engine::Cf::kDefault) {
      kvrpcpb::MvccValue* value = info->add_values();
      value->set_start_ts(DecodeTimestamp(it->key()));
      value->set_value(std::string(it->value()));
    } else if (cf == engine::Cf::kLock ? !ShowLock(it->value(), info->mutable_lock())
                                       : !ShowWrite(it->key(), it->value(), info->add_writes())) {
      return DataLoss("damaged record at key {} in column family {}", Hex(it->key()),
                      engine::CfName(cf));
    }
  }
  return it->status();
}

// The engine key without its timestamp; nullopt for what a raw client wrote.
std::optional<std::string> TxnKeyOfEntry(std::string_view entry, size_t suffix) {
  std::string_view rest = StripDataPrefix(entry);
  if (!DecodeMemcomparable(&rest) || rest.size() != suffix) return std::nullopt;
  return std::string(entry.substr(0, entry.size() - suffix));
}

// One call.  At any time it has one page in the runner, or waits for the client.
class MvccScan : public std::enable_shared_from_this<MvccScan> {
 public:
  MvccScan(rpc::TypedStream<debugpb::ScanMvccResponse> stream, engine::KvEngine* engine,
           TaskRunner* background, const debugpb::ScanMvccRequest& request)
      : stream_(std::move(stream)),
        engine_(engine),
        background_(background),
        from_(request.from_key()),
        to_(request.to_key()),
        left_(request.limit() == 0 ? UINT64_MAX : request.limit()) {}

  void Continue() {
    if (!waiting_.exchange(false)) return;
    if (background_->TryPost([self = shared_from_this()] { self->SendPage(); })) return;
    stream_.Finish(ResourceExhausted("too many pending requests"));
  }
  void Cancel() { cancelled_ = true; }

 private:
  void SendPage() {
    if (cancelled_) return;
    absl::StatusOr<MvccPage> page = ReadMvccPage(*engine_->GetSnapshot(), from_, to_, left_);
    if (!page.ok()) return stream_.Finish(page.status());
    for (const debugpb::ScanMvccResponse& key : page->keys) {
      if (!stream_.Send(key)) return;
    }
    left_ -= page->keys.size();
    if (!page->resume_at || left_ == 0) return stream_.Finish(absl::OkStatus());
    from_ = *std::move(page->resume_at);
    waiting_ = true;
    if (stream_.pending_bytes() == 0) Continue();
  }

  const rpc::TypedStream<debugpb::ScanMvccResponse> stream_;
  engine::KvEngine* const engine_;
  TaskRunner* const background_;
  std::string from_;
  const std::string to_;
  uint64_t left_;
  std::atomic<bool> waiting_{true};
  std::atomic<bool> cancelled_{false};
};

class MvccScanHandler final : public rpc::TypedStreamHandler<debugpb::ScanMvccRequest> {
 public:
  MvccScanHandler(rpc::TypedStream<debugpb::ScanMvccResponse> stream, engine::KvEngine* engine,
                  TaskRunner* background)
      : stream_(std::move(stream)), engine_(engine), background_(background) {}

  void OnMessage(const debugpb::ScanMvccRequest& request) override {
    if (scan_ != nullptr) return stream_.Finish(InvalidArgument("ScanMvcc takes one request"));
    scan_ = std::make_shared<MvccScan>(stream_, engine_, background_, request);
    scan_->Continue();
  }
  void OnHalfClose() override {
    if (scan_ == nullptr) stream_.Finish(InvalidArgument("ScanMvcc needs a request"));
  }
  void OnDrained() override {
    if (scan_ != nullptr) scan_->Continue();
  }
  void OnClosed(const absl::Status&) override {
    if (scan_ != nullptr) scan_->Cancel();
  }

 private:
  const rpc::TypedStream<debugpb::ScanMvccResponse> stream_;
  engine::KvEngine* const engine_;
  TaskRunner* const background_;
  std::shared_ptr<MvccScan> scan_;
};

}  // namespace

absl::StatusOr<MvccPage> ReadMvccPage(const engine::Reader& engine, const std::string& from,
                                      const std::string& to, uint64_t limit) {
  const engine::IteratorOptions range{.lower = from.empty() ? DataKey("") : from,
                                      .upper = to.empty() ? std::string(kDataEnd) : to,
                                      .fill_cache = false};
  if (range.lower[0] != kDataPrefix || (range.upper[0] != kDataPrefix && range.upper != kDataEnd)) {
    return InvalidArgument("from_key and to_key must be empty or begin with '{}'", kDataPrefix);
  }
  MvccPage page;
  if (range.lower >= range.upper) return page;
  const auto locks = engine.NewIterator(engine::Cf::kLock, range);
  const auto writes = engine.NewIterator(engine::Cf::kWrite, range);
  const auto values = engine.NewIterator(engine::Cf::kDefault, range);
  locks->SeekToFirst();
  writes->SeekToFirst();
  size_t page_bytes = 0;
  for (size_t steps = 0; locks->Valid() || writes->Valid(); ++steps) {
    const bool at_lock = !writes->Valid() || (locks->Valid() && locks->key() <= writes->key());
    engine::Iterator* const first = at_lock ? locks.get() : writes.get();
    if (steps == kMvccPageSteps || page_bytes >= kMvccPageBytes || page.keys.size() == limit) {
      page.resume_at = first->key();
      break;
    }
    const auto key = TxnKeyOfEntry(first->key(), at_lock ? 0 : kTimestampBytes);
    if (!key) {
      first->Next();
      continue;
    }
    page.keys.emplace_back().set_key(*key);
    kvrpcpb::MvccInfo* info = page.keys.back().mutable_info();
    size_t bytes = 0;
    values->Seek(*key);
    RETURN_IF_ERROR(CollectEntries(engine::Cf::kLock, locks.get(), *key, info, &bytes));
    RETURN_IF_ERROR(CollectEntries(engine::Cf::kWrite, writes.get(), *key, info, &bytes));
    RETURN_IF_ERROR(CollectEntries(engine::Cf::kDefault, values.get(), *key, info, &bytes));
    page_bytes += bytes;
  }
  RETURN_IF_ERROR(locks->status());
  RETURN_IF_ERROR(writes->status());
  return page;
}

void RegisterScanMvcc(rpc::Server* server, engine::KvEngine* engine, TaskRunner* background) {
  rpc::Stream<debugpb::ScanMvccRequest, debugpb::ScanMvccResponse>(
      *server, "/debugpb.Debug/ScanMvcc",
      [engine, background](rpc::TypedStream<debugpb::ScanMvccResponse> stream,
                           const rpc::CallContext&) {
        return std::make_unique<MvccScanHandler>(std::move(stream), engine, background);
      });
}

}  // namespace tikv::server
