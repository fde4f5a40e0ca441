#include "lib/engine/mem/store.h"

#include <mutex>

#include "lib/base/check.h"
#include "lib/base/status.h"

namespace tikv::engine {

// Holds a moment while it lives.
class Store::Moment {
 public:
  explicit Moment(const Store* store) : store_(store) {
    std::lock_guard lock(store_->mutex_);
    sequence_ = store_->sequence_;
    store_->moments_.insert(sequence_);
  }
  Moment(const Moment& other) : store_(other.store_), sequence_(other.sequence_) {
    std::lock_guard lock(store_->mutex_);
    store_->moments_.insert(sequence_);
  }
  Moment& operator=(const Moment&) = delete;
  ~Moment() {
    std::lock_guard lock(store_->mutex_);
    store_->moments_.erase(store_->moments_.find(sequence_));
    if (!store_->moments_.empty()) return;
    for (Versions& family : store_->families_) family.DropOld();
  }

  const Store& store() const { return *store_; }
  uint64_t sequence() const { return sequence_; }

 private:
  const Store* const store_;
  uint64_t sequence_;
};

// What it stands on cannot go while its moment is held, so that key and value need no copy.
class Store::Cursor final : public Iterator {
 public:
  Cursor(Moment moment, Cf cf, IteratorOptions options)
      : moment_(moment), family_(moment_.store().family(cf)), options_(std::move(options)) {}

  bool Valid() const override { return place_.found(); }
  void SeekToFirst() override { Seek(options_.lower); }
  void SeekToLast() override {
    Settle([&] {
      return options_.upper.empty() ? family_.Last(moment_.sequence())
                                    : family_.Before(options_.upper, moment_.sequence());
    });
  }
  void Seek(std::string_view target) override {
    Settle([&] {
      return family_.AtOrAfter(std::max(target, std::string_view(options_.lower)),
                               moment_.sequence());
    });
  }
  void SeekForPrev(std::string_view target) override {
    if (!options_.upper.empty() && target >= options_.upper) return SeekToLast();
    Settle([&] { return family_.AtOrBefore(target, moment_.sequence()); });
  }
  void Next() override {
    Settle([&] { return family_.After(place_, moment_.sequence()); });
  }
  void Prev() override {
    Settle([&] { return family_.Before(place_, moment_.sequence()); });
  }
  std::string_view key() const override { return place_.key(); }
  std::string_view value() const override { return place_.value(); }
  absl::Status status() const override { return status_; }

 private:
  void Settle(absl::FunctionRef<Versions::Place()> find) {
    status_ = moment_.store().TryCache(options_.cache_only);
    const std::shared_lock lock(moment_.store().mutex_);
    place_ = status_.ok() ? find() : Versions::Place();
    if (place_.found() && !Inside(place_.key())) place_ = {};
  }
  bool Inside(const std::string& key) const {
    return key >= options_.lower && (options_.upper.empty() || key < options_.upper);
  }

  const Moment moment_;
  const Versions& family_;
  const IteratorOptions options_;
  Versions::Place place_;
  absl::Status status_;
};

class Store::MemSnapshot final : public Snapshot {
 public:
  explicit MemSnapshot(const Store* store) : moment_(store) {}

  absl::StatusOr<bool> Get(Cf cf, std::string_view key, PinnedValue* value,
                           const ReadOptions& options) const override {
    return moment_.store().GetAt(moment_.sequence(), cf, key, value, options);
  }
  std::unique_ptr<Iterator> NewIterator(Cf cf, IteratorOptions options) const override {
    moment_.store().Stall(options.cache_only ? MemWait::kCpu : MemWait::kDisk);
    return std::make_unique<Cursor>(moment_, cf, std::move(options));
  }

 private:
  const Moment moment_;
};

// Carries out changes at one sequence number, under the lock.
class Store::Writer final : public WriteBatch::Visitor {
 public:
  explicit Writer(Store* store) : store_(store) {}

  void Put(Cf cf, std::string_view key, std::string_view value) override { Set(cf, key, value); }
  void Delete(Cf cf, std::string_view key) override { Set(cf, key, std::nullopt); }
  void DeleteRange(Cf cf, std::string_view begin, std::string_view end) override {
    std::string key(begin);  // Deleting may free the place's own.
    while (true) {
      const auto place = store_->family(cf).AtOrAfter(key, store_->sequence_);
      if (!place.found() || place.key() >= end) return;
      key = place.key();
      Set(cf, key, std::nullopt);
    }
  }

 private:
  void Set(Cf cf, std::string_view key, std::optional<std::string_view> value) {
    store_->families_[static_cast<size_t>(cf)].Put(key, value, store_->sequence_, store_->moments_);
  }

  Store* const store_;
};

Store::~Store() { CHECK(moments_.empty()) << "a snapshot or iterator outlives its engine"; }

void Store::Apply(std::string_view changes) {
  std::lock_guard lock(mutex_);
  ++sequence_;
  Writer writer(this);
  WriteBatch::ForEach(changes, &writer);
}

absl::Status Store::TryCache(bool cache_only) const {
  if (!cache_only || !options_.misses_cache || !options_.misses_cache()) return absl::OkStatus();
  return Unavailable("not in memory");
}

absl::StatusOr<bool> Store::GetAt(uint64_t sequence, Cf cf, std::string_view key,
                                  PinnedValue* value, const ReadOptions& options) const {
  value->Reset();
  Stall(options.cache_only ? MemWait::kCpu : MemWait::kDisk);
  RETURN_IF_ERROR(TryCache(options.cache_only));
  const std::shared_lock lock(mutex_);
  const Versions::Place place = family(cf).Find(key, sequence);
  if (!place.found()) return false;
  auto* copy = value->Emplace<std::string>();
  *copy = place.value();
  value->set_view(*copy);
  return true;
}

std::unique_ptr<Iterator> Store::NewIterator(Cf cf, IteratorOptions options) const {
  return std::make_unique<Cursor>(Moment(this), cf, std::move(options));
}

std::shared_ptr<const Snapshot> Store::NewSnapshot() const {
  Stall(MemWait::kCpu);
  auto snapshot = std::make_shared<MemSnapshot>(this);
  Stall(MemWait::kCpu);
  return snapshot;
}

}  // namespace tikv::engine
