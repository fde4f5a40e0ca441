#include "client/ctl/data/key_store.h"

#include "backup/repository/manifest.h"
#include "client/txn/async_txn.h"
#include "lib/base/status.h"
#include "lib/config/units.h"
#include "protocol/reason.h"

namespace tikv::client {
namespace {

class RawKeys final : public KeyStore {
 public:
  RawKeys(std::unique_ptr<RawClient> client, RawOptions options)
      : client_(std::move(client)), options_(std::move(options)) {}

  absl::StatusOr<std::optional<std::string>> Get(const std::string& key) override {
    return client_->Get(key, options_);
  }
  absl::Status Put(std::span<const KeyValue> pairs) override {
    return OfWrite(pairs.size() == 1 ? client_->Put(pairs[0].first, pairs[0].second, options_)
                                     : client_->BatchPut({pairs.begin(), pairs.end()}, options_));
  }
  absl::Status Delete(const std::vector<std::string>& keys) override {
    return OfWrite(keys.size() == 1 ? client_->Delete(keys[0], options_)
                                    : client_->BatchDelete(keys, options_));
  }
  absl::StatusOr<SwapResult> Swap(const KeyValue& pair,
                                  const std::optional<std::string>& expected) override {
    return client_->CompareAndSwap(pair.first, expected, pair.second, options_);
  }
  bool MayHaveWritten(const absl::Status&) const override { return true; }
  bool CanExpire(const std::string& key) override { return client_->GetKeyTtl(key, options_).ok(); }

 private:
  // One that got no answer may still take effect.
  static absl::Status OfWrite(absl::Status status) {
    if (!absl::IsDeadlineExceeded(status) && !absl::IsUnavailable(status)) return status;
    return protocol::WithReason(protocol::Reasons::OUTCOME_UNKNOWN, std::move(status));
  }

  absl::StatusOr<Page> ReadPage(const ScanOptions& range, uint32_t limit) override {
    options_.key_only = range.key_only;
    return range.reverse ? client_->ReverseScan(range.start, range.end, limit, options_)
                         : client_->Scan(range.start, range.end, limit, options_);
  }

  const std::unique_ptr<RawClient> client_;
  RawOptions options_;
};

class TxnKeys final : public KeyStore {
 public:
  TxnKeys(TxnClient client, ReadTime at, std::chrono::milliseconds patience)
      : client_(std::move(client)), at_(at), options_{.retry_timeout = patience} {}

  absl::StatusOr<std::optional<std::string>> Get(const std::string& key) override {
    ASSIGN_OR_RETURN(const Snapshot snapshot, TheSnapshot());
    return snapshot.Get(key);
  }
  absl::Status Put(std::span<const KeyValue> pairs) override {
    return Run([&](Transaction& txn) {
      for (const KeyValue& pair : pairs) RETURN_IF_ERROR(txn.Put(pair.first, pair.second));
      return absl::OkStatus();
    });
  }
  absl::Status Delete(const std::vector<std::string>& keys) override {
    return Run([&](Transaction& txn) {
      for (const std::string& key : keys) RETURN_IF_ERROR(txn.Delete(key));
      return absl::OkStatus();
    });
  }
  absl::StatusOr<SwapResult> Swap(const KeyValue& pair,
                                  const std::optional<std::string>& expected) override {
    SwapResult result;
    RETURN_IF_ERROR(Run([&](Transaction& txn) -> absl::Status {
      ASSIGN_OR_RETURN(result.previous, txn.Get(pair.first));
      result.swapped = result.previous == expected;
      return result.swapped ? txn.Put(pair.first, pair.second) : absl::OkStatus();
    }));
    return result;
  }
  bool MayHaveWritten(const absl::Status& failure) const override {
    return ErrorOf(failure) == TxnError::kUndetermined;
  }
  bool CanExpire(const std::string&) override { return false; }

 private:
  absl::Status Run(const std::function<absl::Status(Transaction&)>& function) {
    return client_.Run(function, options_);
  }

  absl::StatusOr<Page> ReadPage(const ScanOptions& range, uint32_t limit) override {
    ASSIGN_OR_RETURN(const Snapshot snapshot, TheSnapshot());
    return snapshot.Scan(range, limit);
  }

  absl::StatusOr<Snapshot> TheSnapshot() {
    if (snapshot_.ok()) return snapshot_;
    if (at_.age.count() > 0) {
      ASSIGN_OR_RETURN(const uint64_t now, client_.CurrentTimestamp());
      return snapshot_ = client_.GetSnapshot(protocol::EarlierBy(now, at_.age.count()));
    }
    return snapshot_ =
               at_.timestamp == 0 ? client_.GetSnapshot() : client_.GetSnapshot(at_.timestamp);
  }

  TxnClient client_;
  const ReadTime at_;
  const TxnOptions options_;
  absl::StatusOr<Snapshot> snapshot_;
};

}  // namespace

absl::StatusOr<bool> KeyStore::Scan(ScanOptions range, uint64_t limit,
                                    absl::FunctionRef<absl::Status(const Page&)> visit) {
  uint32_t size = NextPageLimit({});
  while (limit > 0) {
    size = std::min<uint64_t>(size, limit);
    const absl::StatusOr<Page> page = ReadPage(range, size);
    if (size > 1 && CauseOf(page.status()) == FailureCause::kTooLarge) {
      size /= 2;
      continue;
    }
    RETURN_IF_ERROR(page.status());
    if (!page->empty()) RETURN_IF_ERROR(visit(*page));
    if (page->size() < size || !SkipPast(page->back().first, &range)) return false;
    limit -= size;
    size = NextPageLimit(*page);
  }
  // All that was asked for has been read, so a failure beyond it is none of the scan.
  range.key_only = true;
  const absl::StatusOr<Page> next = ReadPage(range, 1);
  return next.ok() ? !next->empty() : !absl::IsPermissionDenied(next.status());
}

absl::StatusOr<std::unique_ptr<KeyStore>> OpenRawKeys(const Common& common,
                                                      const std::string& keyspace,
                                                      const RawOptions& options) {
  ASSIGN_OR_RETURN(std::unique_ptr<RawClient> client, common.Connect(keyspace));
  return std::make_unique<RawKeys>(std::move(client), options);
}

absl::StatusOr<ReadTime> ReadTime::Parse(const std::string& text) {
  if (const auto age = config::ParseDuration(text); age.ok() && age->count() >= 0)
    return ReadTime{.age = std::chrono::ceil<std::chrono::milliseconds>(*age)};
  // Unix seconds, milliseconds and microseconds would all name a time in 1970.
  const uint64_t timestamp = ParseTime(text).value_or(0);
  if (timestamp >> 56 != 0 && timestamp <= INT64_MAX) return ReadTime{timestamp};
  return InvalidArgument(
      "\"{}\" is not a timestamp of the cluster, an age such as 10m, or a time such as "
      "2026-01-02T15:04:05Z",
      Printable(text));
}

absl::StatusOr<std::unique_ptr<KeyStore>> OpenTxnKeys(const Common& common,
                                                      const std::string& keyspace, ReadTime at) {
  ASSIGN_OR_RETURN(std::shared_ptr<TxnRuntime> runtime, common.ConnectForTxn(keyspace));
  return std::make_unique<TxnKeys>(TxnClient(std::move(runtime)), at, common.timeout());
}

}  // namespace tikv::client
