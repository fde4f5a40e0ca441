#include "e2e/sim/world/backup/bucket.h"

#include <openssl/rand.h>

#include "e2e/sim/world/backup/trap.h"
#include "lib/base/bytes.h"
#include "lib/base/status.h"

namespace tikv::sim {
namespace {

class BufferedWriter final : public objstore::ObjectWriter {
 public:
  BufferedWriter(objstore::ObjectStore* store, std::string name)
      : store_(*store), name_(std::move(name)) {}

  absl::Status Append(std::string_view bytes) override {
    bytes_ += bytes;
    return absl::OkStatus();
  }
  absl::Status Commit() override { return store_.Put(name_, bytes_); }

 private:
  objstore::ObjectStore& store_;
  const std::string name_;
  std::string bytes_;
};

Random& Entropy() {
  static Random random(0);
  return random;
}

}  // namespace

class Bucket::Client final : public objstore::ObjectStore {
 public:
  Client(Bucket* bucket, std::string prefix, Threads* threads, Trap* trap)
      : bucket_(*bucket), prefix_(std::move(prefix)), threads_(threads), trap_(trap) {}

  absl::StatusOr<std::unique_ptr<objstore::ObjectWriter>> Create(const std::string& name) override {
    return std::make_unique<BufferedWriter>(this, name);
  }

  absl::Status Put(const std::string& name, std::string_view bytes) override {
    return Change(name, std::string(bytes), true);
  }
  absl::Status PutIfAbsent(const std::string& name, std::string_view bytes) override {
    return Change(name, std::string(bytes), false);
  }
  absl::Status Remove(const std::string& name) override { return Change(name, std::nullopt, true); }
  absl::Status CreateFolder(const std::string&) override { return absl::OkStatus(); }

  absl::Status Read(const std::string& name, Sink sink) override {
    std::string bytes;
    const auto read = [&] {
      const auto found = bucket_.objects_.find(prefix_ + name);
      if (found == bucket_.objects_.end()) return NotFound("{} is missing", name);
      bytes = found->second;
      return absl::OkStatus();
    };
    RETURN_IF_ERROR(bucket_.Request(threads_, read, /*may_be_late=*/false));
    return sink(bytes);
  }

  absl::StatusOr<std::vector<objstore::Entry>> List(const std::string& folder) override {
    const std::string prefix = prefix_ + folder + (folder.empty() ? "" : "/");
    std::vector<objstore::Entry> entries;
    const auto list = [&, &all = bucket_.objects_] {
      for (auto it = all.lower_bound(prefix); it != all.end() && it->first.starts_with(prefix);) {
        const size_t slash = it->first.find('/', prefix.size());
        entries.push_back({it->first.substr(prefix.size(), slash - prefix.size()),
                           it->second.size(), slash != std::string::npos});
        it = entries.back().is_folder ? all.lower_bound(PrefixEnd(it->first.substr(0, slash + 1)))
                                      : std::next(it);
      }
      return absl::OkStatus();
    };
    RETURN_IF_ERROR(bucket_.Request(threads_, list, /*may_be_late=*/false));
    return entries;
  }

  absl::Status RemoveFolder(const std::string& folder) override {
    ASSIGN_OR_RETURN(const auto entries, List(folder));
    for (const objstore::Entry& entry : entries)
      RETURN_IF_ERROR(entry.is_folder ? RemoveFolder(folder + "/" + entry.name)
                                      : Remove(folder + "/" + entry.name));
    return absl::OkStatus();
  }

 private:
  absl::Status Change(const std::string& name, std::optional<std::string> bytes, bool replace) {
    RETURN_IF_ERROR(objstore::CheckName(name));
    if (trap_ != nullptr)  // Request sleeps first.
      trap_->Springs(name.substr(name.rfind('/') + 1) + (bytes ? " put" : " remove"));
    const auto change = [&all = bucket_.objects_, path = prefix_ + name, bytes = std::move(bytes),
                         replace] {
      if (!replace && all.contains(path)) return AlreadyExists("{} exists", path);
      all.erase(path);
      if (bytes) all[path] = *bytes;
      return absl::OkStatus();
    };
    return bucket_.Request(threads_, change, /*may_be_late=*/true);
  }

  Bucket& bucket_;
  const std::string prefix_;
  Threads* const threads_;
  Trap* const trap_;
};

std::unique_ptr<objstore::ObjectStore> Bucket::Open(const objstore::Location& location,
                                                    Threads* threads, Trap* trap) {
  return std::make_unique<Client>(this, location.local().path() + "/", threads, trap);
}

absl::Status Bucket::Request(Threads* threads, const std::function<absl::Status()>& effect,
                             bool may_be_late) {
  if (threads == nullptr) return effect();
  const auto up_to = [this](Duration most) {
    return std::chrono::duration_cast<Duration>(most * random_.Fraction());
  };
  threads->Sleep(up_to(quality_.latency));
  absl::Status status = Unavailable("the bucket does not answer");
  if (random_.Fraction() >= quality_.failures) {
    status = effect();
  } else if (may_be_late && !random_.OneIn(3)) {
    strand_.PostAfter(up_to(std::chrono::seconds(random_.OneIn(2) ? 0 : 10)),
                      [effect] { effect().IgnoreError(); });
  }
  threads->Sleep(up_to(quality_.latency));
  return status;
}

void SeedEntropy(uint64_t seed) { Entropy() = Random(seed, "entropy"); }

// Takes the place of the shared library's.
extern "C" int RAND_bytes(unsigned char* buf, int num) {
  for (int i = 0; i < num; ++i) buf[i] = static_cast<unsigned char>(Entropy().Next());
  return 1;
}

}  // namespace tikv::sim
