#include "client/txn/async_snapshot.h"

#include <algorithm>
#include <set>

#include "client/txn/batches.h"
#include "client/txn/errors.h"
#include "client/txn/lock_resolver.h"
#include "lib/base/status.h"
#include "proto/extension_fields.h"

namespace tikv::client {

// What the reads of a snapshot have learned about the locks that they met.
struct AsyncSnapshot::State {
  // Tells the store which locks to read past.
  void Describe(kvrpcpb::Context* out) const {
    if (own_writes) out->add_resolved_locks(timestamp);
    if (invisible.empty() && visible.empty()) return;
    replicapb::KnownLockFields known;
    if (own_writes) known.add_resolved_primaries(0);
    for (const protocol::TxnId& txn : invisible) {
      out->add_resolved_locks(txn.start_ts);
      known.add_resolved_primaries(txn.primary_hash);
    }
    for (const protocol::TxnId& txn : visible) {
      out->add_committed_locks(txn.start_ts);
      known.add_committed_primaries(txn.primary_hash);
    }
    Extend(out, known);
  }

  void Learn(const Resolution& resolution) {
    // Every request carries them.  A lock that is met again is just resolved again.
    constexpr size_t kMaxKnown = 4096;
    if (invisible.size() + visible.size() > kMaxKnown) {
      invisible.clear();
      visible.clear();
    }
    invisible.insert(resolution.invisible.begin(), resolution.invisible.end());
    visible.insert(resolution.visible.begin(), resolution.visible.end());
  }

  TxnContext* context = nullptr;
  uint64_t timestamp = 0;
  ReadMode mode = ReadMode::kLeader;
  bool own_writes = false;
  std::set<protocol::TxnId> invisible, visible;
};

namespace {

using SnapshotState = std::shared_ptr<AsyncSnapshot::State>;
using WirePairs = google::protobuf::RepeatedPtrField<kvrpcpb::KvPair>;

// The key errors of one response.
class ReadErrors {
 public:
  void Add(const kvrpcpb::KeyError& error, const KeyCodec& codec) {
    if (error.has_locked()) return AppendLocks(error, &locks_);
    too_large_ |= IsResultTooLarge(error);
    status_.Update(StatusOf(error, codec));
  }
  bool none() const { return locks_.empty() && status_.ok(); }
  const kvrpcpb::LockInfo* first_lock() const { return locks_.empty() ? nullptr : locks_.data(); }

  // `divisible`: the request could ask for less.
  void Handle(const SnapshotState& state, bool divisible, NextStepCallback next) && {
    if (too_large_ && divisible) return std::move(next)(NextStep::kHalve);
    if (!status_.ok()) return std::move(next)(status_);
    state->context->resolver->Resolve(
        std::move(locks_), {.reader_ts = state->timestamp},
        [state, next = std::move(next)](const absl::StatusOr<Resolution>& resolution) mutable {
          if (!resolution.ok()) return std::move(next)(resolution.status());
          state->Learn(*resolution);
          std::move(next)(resolution->blocked ? NextStep::kWait : NextStep::kResend);
        });
  }

 private:
  std::vector<kvrpcpb::LockInfo> locks_;
  absl::Status status_;
  bool too_large_ = false;
};

// Point reads.  With `flushed` they read the transaction's own locks instead of the snapshot.
class PointRead : public std::enable_shared_from_this<PointRead> {
 public:
  PointRead(SnapshotState state, const std::vector<std::string>& user_keys, bool flushed)
      : state_(std::move(state)), codec_(*state_->context->codec), flushed_(flushed) {
    for (const std::string& key : user_keys) keys_.push_back(codec_.Key(key));
    std::ranges::sort(keys_);
    keys_.erase(std::unique(keys_.begin(), keys_.end()), keys_.end());
  }

  void Start(StopFlag stop, PairsCallback done) {
    BatchPlan plan = PlanForKeys(SharedKeys(shared_from_this(), &keys_));
    plan.stop = std::move(stop);
    if (!flushed_) plan.mode = state_->mode;
    plan.build = [this](Batch batch, StoreRequest* request) { Build(batch, request); };
    plan.handle = [this](Batch batch, StoreResponse& response, NextStepCallback next) {
      ReadErrors errors = Take(batch, &response);
      if (errors.none()) return std::move(next)(NextStep::kDone);
      std::move(errors).Handle(state_, batch.size() > 1, std::move(next));
    };
    RunBatches(state_->context, std::move(plan),
               [this, done = std::move(done)](const absl::Status& status) mutable {
                 if (!status.ok()) return std::move(done)(status);
                 std::ranges::sort(pairs_, {}, &KeyValue::first);
                 std::move(done)(std::move(pairs_));
               });
  }

 private:
  void Build(Batch batch, StoreRequest* out) const {
    const auto fill = [&](auto* request) {
      request->set_version(state_->timestamp);
      for (size_t i = batch.begin; i < batch.end; ++i) request->add_keys(keys_[i]);
      return request;
    };
    if (flushed_) {
      fill(out->mutable_bufferbatchget());
    } else if (batch.size() > 1) {
      state_->Describe(fill(out->mutable_batchget())->mutable_context());
    } else {
      out->mutable_get()->set_version(state_->timestamp);
      out->mutable_get()->set_key(keys_[batch.begin]);
      state_->Describe(out->mutable_get()->mutable_context());
    }
  }

  // Keeps the pairs of a response, unless it has errors.
  ReadErrors Take(Batch batch, StoreResponse* response) {
    ReadErrors errors;
    if (response->has_get()) {
      kvrpcpb::GetResponse* get = response->mutable_get();
      if (get->has_error()) errors.Add(get->error(), codec_);
      if (errors.none() && !get->not_found()) {
        pairs_.emplace_back(codec_.User(keys_[batch.begin]), std::move(*get->mutable_value()));
      }
      return errors;
    }
    const auto unwrap = [&](auto* reply) {
      if (reply->has_error()) errors.Add(reply->error(), codec_);
      return reply->mutable_pairs();
    };
    WirePairs* pairs = flushed_ ? unwrap(response->mutable_bufferbatchget())
                                : unwrap(response->mutable_batchget());
    for (const kvrpcpb::KvPair& pair : *pairs) {
      if (pair.has_error()) errors.Add(pair.error(), codec_);
    }
    if (!errors.none()) return errors;
    for (kvrpcpb::KvPair& pair : *pairs) {
      pairs_.emplace_back(codec_.TakeUser(pair.mutable_key()), std::move(*pair.mutable_value()));
    }
    return errors;
  }

  const SnapshotState state_;
  const KeyCodec& codec_;
  const bool flushed_;
  std::vector<std::string> keys_;
  std::vector<KeyValue> pairs_;
};

// Reads a range, one request after another.
class RangeRead : public std::enable_shared_from_this<RangeRead> {
 public:
  RangeRead(SnapshotState state, const ScanOptions& range, uint32_t limit, size_t enough_bytes,
            StopFlag stop, PairsCallback done)
      : state_(std::move(state)),
        context_(state_->context),
        left_{context_->codec->Key(range.start), context_->codec->RangeEnd(range.end)},
        reverse_(range.reverse),
        key_only_(range.key_only),
        limit_(limit),
        enough_bytes_(enough_bytes),
        stop_(std::move(stop)),
        page_(context_->tuning.batch_keys),
        done_(std::move(done)) {
    NoteProgress();
  }

  void Send() {
    if (left_.empty() || pairs_.size() >= limit_ || value_bytes_ >= enough_bytes_) return Finish();
    const auto build = [this](const Region& region, StoreRequest* out) {
      part_ = left_.Within(region.range());
      asked_ = std::min(page_, limit_ - pairs_.size());
      kvrpcpb::ScanRequest* request = out->mutable_scan();
      request->set_start_key(reverse_ ? part_.end : part_.start);
      request->set_end_key(reverse_ ? part_.start : part_.end);
      request->set_limit(static_cast<uint32_t>(asked_));
      request->set_version(state_->timestamp);
      request->set_key_only(key_only_);
      request->set_reverse(reverse_);
      state_->Describe(request->mutable_context());
    };
    CallStore(context_,
              {.key = reverse_ ? left_.end : left_.start,
               .before = reverse_,
               .build = build,
               .mode = met_lock_ ? ReadMode::kLeader : state_->mode,
               .stop = stop_},
              [self = shared_from_this()](absl::StatusOr<StoreResponse> response) {
                if (!response.ok()) return std::move(self->done_)(response.status());
                self->OnResponse(response->mutable_scan());
              });
  }

 private:
  void OnResponse(kvrpcpb::ScanResponse* response) {
    const KeyCodec& codec = *context_->codec;
    ReadErrors errors;
    if (response->has_error()) errors.Add(response->error(), codec);
    const size_t known = pairs_.size();
    if (known == 0) pairs_.reserve(response->pairs_size());
    for (kvrpcpb::KvPair& pair : *response->mutable_pairs()) {
      if (pair.has_error()) errors.Add(pair.error(), codec);
      if (!errors.none()) continue;  // The pairs before the first lock are final.
      value_bytes_ += pair.value().size();
      pairs_.emplace_back(codec.TakeUser(pair.mutable_key()), std::move(*pair.mutable_value()));
    }
    if (errors.none() && static_cast<size_t>(response->pairs_size()) < asked_) {
      NoteProgress();
      return left_.Skip(part_, reverse_) ? Send() : Finish();
    }
    if (pairs_.size() > known) {
      const std::string last = codec.Key(pairs_.back().first);
      NoteProgress();
      if (reverse_ && last.empty()) return Finish();
      reverse_ ? left_.end = last : left_.start = last + '\0';
    }
    if (errors.none()) return Send();
    if (const kvrpcpb::LockInfo* lock = errors.first_lock()) {
      locked_key_ = codec.User(lock->key());
      lock_owner_ = lock->lock_version();
    }
    std::move(errors).Handle(state_, asked_ > 1,
                             [self = shared_from_this()](const absl::StatusOr<NextStep>& next) {
                               self->Continue(next);
                             });
  }

  void Continue(const absl::StatusOr<NextStep>& next) {
    if (!next.ok()) return std::move(done_)(next.status());
    if (*next == NextStep::kHalve) {
      page_ = asked_ / 2;
    } else if (context_->driver->clock->Now() >= give_up_) {
      return std::move(done_)(
          MakeError(TxnError::kLockWaitTimeout,
                    fmt::format("lock wait timeout: transaction {} keeps key {} locked",
                                lock_owner_, Quoted(locked_key_))));
    }
    met_lock_ |= *next != NextStep::kHalve;
    if (*next != NextStep::kWait) return Send();
    context_->driver->timers->PostAfter(backoff_.Next(context_),
                                        [self = shared_from_this()] { self->Send(); });
  }

  void NoteProgress() {
    give_up_ = context_->driver->clock->Now() + context_->timeout;
    backoff_ = {};
    met_lock_ = false;
  }

  void Finish() { std::move(done_)(std::move(pairs_)); }

  const SnapshotState state_;
  TxnContext* const context_;
  KeyRange left_;
  const bool reverse_;
  const bool key_only_;
  const size_t limit_;
  const size_t enough_bytes_;
  const StopFlag stop_;
  size_t page_;  // The most that one request asks for.
  PairsCallback done_;
  std::vector<KeyValue> pairs_;
  size_t value_bytes_ = 0;
  KeyRange part_;     // Of the request in flight,
  size_t asked_ = 0;  // and its limit.
  MonotonicTime give_up_;
  LockBackoff backoff_;
  bool met_lock_ = false;   // Since the last progress.
  std::string locked_key_;  // Of the lock that was met last.
  uint64_t lock_owner_ = 0;
};

}  // namespace

PairsCallback ExpectOneValue(ValueCallback done) {
  return [done = std::move(done)](absl::StatusOr<std::vector<KeyValue>> pairs) mutable {
    if (!pairs.ok()) return std::move(done)(pairs.status());
    if (pairs->empty()) return std::move(done)(std::nullopt);
    std::move(done)(std::move(pairs->front().second));
  };
}

AsyncSnapshot::AsyncSnapshot(TxnContext* context, uint64_t timestamp, ReadMode mode)
    : state_(std::make_shared<State>(
          State{.context = context, .timestamp = timestamp, .mode = mode})) {}

uint64_t AsyncSnapshot::timestamp() const { return state_->timestamp; }

AsyncSnapshot AsyncSnapshot::Until(StopFlag stop) const {
  AsyncSnapshot copy = *this;
  copy.stop_ = std::move(stop);
  return copy;
}

void AsyncSnapshot::Get(const std::string& key, ValueCallback done) {
  BatchGet({key}, ExpectOneValue(std::move(done)));
}

void AsyncSnapshot::BatchGet(const std::vector<std::string>& keys, PairsCallback done) {
  if (absl::Status status = CheckKeys(keys); !status.ok()) return std::move(done)(status);
  std::make_shared<PointRead>(state_, keys, /*flushed=*/false)->Start(stop_, std::move(done));
}

void AsyncSnapshot::Scan(const ScanOptions& range, uint32_t limit, PairsCallback done,
                         size_t enough_bytes) {
  if (std::max(range.start.size(), range.end.size()) > kMaxKeyBytes + 1) {
    return std::move(done)(MakeError(TxnError::kTooLarge, "a bound of the range is too long"));
  }
  std::make_shared<RangeRead>(state_, range, limit, enough_bytes, stop_, std::move(done))->Send();
}

void AsyncSnapshot::BatchGetFlushed(const std::vector<std::string>& keys, PairsCallback done) {
  state_->own_writes = true;
  std::make_shared<PointRead>(state_, keys, /*flushed=*/true)->Start(stop_, std::move(done));
}

}  // namespace tikv::client
