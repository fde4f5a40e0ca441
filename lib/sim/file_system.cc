#include "lib/sim/file_system.h"

#include <algorithm>
#include <cerrno>

#include "lib/base/check.h"
#include "lib/base/status.h"
#include "lib/sim/file_image.h"

namespace tikv::sim {
namespace {

// The kernel writes dirty pages at its own time: after one write in so many.
constexpr uint64_t kWritesPerWriteBack = 64;

constexpr std::string_view Verb(DiskAccess::Kind kind) {
  constexpr std::array<std::string_view, 4> verbs = {"read", "write", "sync", "change"};
  return verbs[kind];
}

}  // namespace

std::string DiskAccess::KindAndPath() const {
  std::string text(Verb(kind));
  text += ' ';
  bool number = false;  // Numbers are hexadecimal in some names, with a digit first.
  for (const char c : path) {
    const bool digit = c >= '0' && c <= '9';
    number = digit || (number && c >= 'a' && c <= 'f');
    if (!number) text += c;
  }
  return text;
}

struct SimFileSystem::Inode {
  bool is_dir = false;
  FileImage image;
};

// Shares the inode with the names, so that a removed file can still be written to.
class SimFileSystem::Handle final : public File {
 public:
  Handle(SimFileSystem* fs, InodePtr inode, std::string path)
      : fs_(fs), inode_(std::move(inode)), path_(std::move(path)), generation_(fs->generation_) {}

  absl::StatusOr<size_t> ReadAt(uint64_t offset, char* out, size_t n) const override {
    RETURN_IF_ERROR(Alive());
    RETURN_IF_ERROR(fs_->Access({DiskAccess::kRead, path_, offset, n}));
    const std::string& data = inode_->image.data();
    if (offset >= data.size()) return size_t{0};
    n = std::min<size_t>(n, data.size() - offset);
    std::copy_n(data.begin() + static_cast<ptrdiff_t>(offset), n, out);
    return n;
  }
  absl::Status WriteAt(uint64_t offset, std::string_view bytes) override {
    RETURN_IF_ERROR(Change(DiskAccess::kWrite, offset, bytes.size()));
    RETURN_IF_ERROR(Extend(offset + bytes.size()));
    inode_->image.Write(offset, bytes);
    if (fs_->random_.OneIn(kWritesPerWriteBack)) inode_->image.WriteBack(&fs_->random_);
    return absl::OkStatus();
  }
  absl::Status Append(std::string_view bytes) override { return WriteAt(size(), bytes); }
  absl::Status SyncData() override { return Sync(); }
  absl::Status Sync() override {
    RETURN_IF_ERROR(Alive());
    return fs_->SyncFile(inode_.get(), path_);
  }
  absl::Status Truncate(uint64_t size) override {
    RETURN_IF_ERROR(Change(DiskAccess::kWrite, size, 0));
    RETURN_IF_ERROR(Extend(size));
    inode_->image.Resize(size);
    fs_->CountUsed();
    return absl::OkStatus();
  }
  absl::Status Allocate(uint64_t size) override {
    RETURN_IF_ERROR(Change(DiskAccess::kWrite, 0, size));
    return Extend(size);
  }
  absl::StatusOr<uint64_t> Size() const override {
    RETURN_IF_ERROR(Alive());
    return size();
  }
  absl::Status DropCache() override {
    RETURN_IF_ERROR(Alive());
    inode_->image.Evict(nullptr);
    return absl::OkStatus();
  }

 private:
  uint64_t size() const { return inode_->image.data().size(); }
  absl::Status Alive() const {
    if (generation_ == fs_->generation_) return absl::OkStatus();
    return FailedPrecondition("{}: handle of a dead process", path_);
  }
  absl::Status Change(DiskAccess::Kind kind, uint64_t offset, uint64_t bytes) {
    RETURN_IF_ERROR(Alive());
    return fs_->Change({kind, path_, offset, bytes});
  }
  absl::Status Extend(uint64_t size) {
    if (size <= this->size()) return absl::OkStatus();
    RETURN_IF_ERROR(fs_->Reserve(size - this->size(), path_));
    fs_->used_ += size - this->size();
    inode_->image.Resize(size);
    return absl::OkStatus();
  }

  SimFileSystem* const fs_;
  const InodePtr inode_;
  const std::string path_;
  const uint64_t generation_;
};

class SimFileSystem::HeldLock final : public FileLock {
 public:
  HeldLock(SimFileSystem* fs, std::string path)
      : fs_(fs), path_(std::move(path)), generation_(fs->generation_) {}
  ~HeldLock() override {
    if (generation_ == fs_->generation_) fs_->locks_.erase(path_);
  }
  HeldLock(const HeldLock&) = delete;
  HeldLock& operator=(const HeldLock&) = delete;

 private:
  SimFileSystem* const fs_;
  const std::string path_;
  const uint64_t generation_;
};

SimFileSystem::SimFileSystem(Random random, std::function<void(Duration)> wait)
    : random_(random), wait_(std::move(wait)) {}
SimFileSystem::~SimFileSystem() = default;

// --- Every access

absl::Status SimFileSystem::Access(const DiskAccess& access) {
  if (delay_ && wait_) {
    if (const Duration delay = delay_(access); delay > Duration(0)) wait_(delay);
  }
  if (!fails_ || !fails_(access)) return absl::OkStatus();
  return ErrnoStatus(EIO, Verb(access.kind), std::string(access.path));
}

absl::Status SimFileSystem::Change(const DiskAccess& access) {
  const bool is_sync = access.kind == DiskAccess::kSync;
  if (!stopped_) {
    const std::string kind = access.KindAndPath();
    ++kinds_[kind];
    const uint64_t of_kind = ++kinds_since_start_[kind];
    if (watcher_) watcher_(access, of_kind);
    ++operations_;
    if (is_sync) ++syncs_;
    if (operations_ == stop_before_ || (is_sync && syncs_ == stop_before_sync_) ||
        kind == stop_before_kind_) {
      Stop();
      if (on_stop_) on_stop_();
    }
  }
  if (stopped_)
    return Unavailable("{} {}: the machine has stopped", Verb(access.kind), access.path);
  if (fail_operations_.count(operations_) > 0) {
    return ErrnoStatus(EIO, Verb(access.kind), access.path);
  }
  return Access(access);
}

absl::Status SimFileSystem::Reserve(uint64_t more_bytes, const std::string& path) const {
  if (capacity_ < used_ || capacity_ - used_ < more_bytes) {
    return ErrnoStatus(ENOSPC, "write", path);
  }
  return absl::OkStatus();
}

absl::Status SimFileSystem::SyncFile(Inode* inode, const std::string& path) {
  const absl::Status s = Change({DiskAccess::kSync, path});
  if (s.ok()) {
    inode->image.Sync();
  } else if (!stopped_) {
    inode->image.FailSync(&random_);
  }
  return s;
}

// --- Names

absl::StatusOr<std::unique_ptr<File>> SimFileSystem::Open(const std::string& path,
                                                          OpenOptions options) {
  auto it = names_.find(path);
  if (it == names_.end()) {
    if (!options.create) return ErrnoStatus(ENOENT, "open", path);
    if (names_.count(DirName(path)) == 0) return ErrnoStatus(ENOENT, "open", path);
    RETURN_IF_ERROR(Change({DiskAccess::kNames, path}));
    it = names_.emplace(path, std::make_shared<Inode>()).first;
    pending_names_.push_back({.added = path, .inode = it->second});
  } else if (options.create && options.exclusive) {
    return ErrnoStatus(EEXIST, "open", path);
  } else if (it->second->is_dir) {
    return ErrnoStatus(EISDIR, "open", path);
  } else {
    it->second->image.Evict(&random_);
  }
  auto handle = std::make_unique<Handle>(this, it->second, path);
  if (options.truncate) RETURN_IF_ERROR(handle->Truncate(0));
  return handle;
}

bool SimFileSystem::Exists(const std::string& path) { return names_.count(path) > 0; }

absl::StatusOr<uint64_t> SimFileSystem::FileSize(const std::string& path) {
  const auto it = names_.find(path);
  if (it == names_.end()) return ErrnoStatus(ENOENT, "stat", path);
  return it->second->image.data().size();
}

void SimFileSystem::ApplyTo(Names* names, const NameChange& change) {
  const auto removed = names->find(change.removed);
  if (removed != names->end() && removed->second == change.inode) names->erase(removed);
  if (!change.added.empty()) (*names)[change.added] = change.inode;
}

void SimFileSystem::ChangeNames(NameChange change) {
  ApplyTo(&names_, change);
  pending_names_.push_back(std::move(change));
  CountUsed();
}

void SimFileSystem::CountUsed() {
  used_ = 0;
  for (const auto& [name, inode] : names_) used_ += inode->image.data().size();
}

absl::Status SimFileSystem::Rename(const std::string& from, const std::string& to) {
  const auto it = names_.find(from);
  if (it == names_.end()) return ErrnoStatus(ENOENT, "rename", from);
  CHECK(!it->second->is_dir) << "renaming folders is not simulated";
  const InodePtr inode = it->second;
  RETURN_IF_ERROR(Change({DiskAccess::kNames, from}));
  ChangeNames({.removed = from, .added = to, .inode = inode});
  return absl::OkStatus();
}

absl::Status SimFileSystem::Remove(const std::string& path) {
  const auto it = names_.find(path);
  if (it == names_.end()) return ErrnoStatus(ENOENT, "remove", path);
  if (it->second->is_dir && !List(path)->empty()) return ErrnoStatus(ENOTEMPTY, "remove", path);
  const InodePtr inode = it->second;
  RETURN_IF_ERROR(Change({DiskAccess::kNames, path}));
  ChangeNames({.removed = path, .inode = inode});
  return absl::OkStatus();
}

// Folders are durable at once: the posix body syncs each into its parent.
absl::Status SimFileSystem::CreateDirs(const std::string& path) {
  for (size_t end = 1; end <= path.size(); ++end) {
    if (end != path.size() && path[end] != '/') continue;
    const std::string dir = path.substr(0, end);
    const auto it = names_.find(dir);
    if (it != names_.end()) {
      if (!it->second->is_dir) return ErrnoStatus(ENOTDIR, "mkdir", dir);
      continue;
    }
    RETURN_IF_ERROR(Change({DiskAccess::kNames, dir}));
    auto inode = std::make_shared<Inode>();
    inode->is_dir = true;
    names_[dir] = durable_names_[dir] = inode;
  }
  return absl::OkStatus();
}

absl::StatusOr<std::vector<std::string>> SimFileSystem::List(const std::string& dir) {
  const auto it = names_.find(dir);
  if (it == names_.end() || !it->second->is_dir) return ErrnoStatus(ENOENT, "list", dir);
  std::vector<std::string> inside;
  const std::string prefix = dir + "/";
  for (auto name = names_.lower_bound(prefix); name != names_.end(); ++name) {
    if (name->first.compare(0, prefix.size(), prefix) != 0) break;
    std::string rest = name->first.substr(prefix.size());
    if (rest.find('/') == std::string::npos) inside.push_back(std::move(rest));
  }
  return inside;
}

absl::Status SimFileSystem::SyncDir(const std::string& dir) {
  RETURN_IF_ERROR(Change({DiskAccess::kSync, dir}));
  std::vector<NameChange> later;
  for (NameChange& change : pending_names_) {
    if (DirName(change.added.empty() ? change.removed : change.added) == dir) {
      ApplyTo(&durable_names_, change);
    } else {
      later.push_back(std::move(change));
    }
  }
  pending_names_ = std::move(later);
  return absl::OkStatus();
}

absl::StatusOr<std::unique_ptr<FileLock>> SimFileSystem::Lock(const std::string& path) {
  if (locks_.count(path) > 0) return Unavailable("lock {}: held", path);
  RETURN_IF_ERROR(Open(path, OpenOptions::Create()).status());
  locks_.insert(path);
  return std::make_unique<HeldLock>(this, path);
}

absl::StatusOr<DiskSpace> SimFileSystem::Space(const std::string&) {
  return DiskSpace{.capacity = capacity_, .available = capacity_ - std::min(used_, capacity_)};
}

// --- What happens to it

void SimFileSystem::Rot(const std::string& path, uint64_t offset) {
  names_.at(path)->image.Rot(offset);
}

std::optional<std::string> SimFileSystem::RotAnywhere(Random* random) {
  CountUsed();  // Growth of removed files is in it until then.
  if (used_ == 0) return std::nullopt;
  uint64_t offset = random->Uniform(used_);
  for (const auto& [name, inode] : names_) {
    const uint64_t size = inode->image.data().size();
    if (offset < size) {
      inode->image.Rot(offset);
      return name;
    }
    offset -= size;
  }
  return std::nullopt;
}

// Journals keep order, other file systems need not: half of the crashes take a prefix of the
// changes, half any of them.
void SimFileSystem::CrashNames() {
  const bool in_order = random_.OneIn(2);
  const uint64_t prefix = random_.Uniform(pending_names_.size() + 1);
  for (size_t i = 0; i < pending_names_.size(); ++i) {
    if (in_order ? i < prefix : random_.OneIn(2)) ApplyTo(&durable_names_, pending_names_[i]);
  }
  pending_names_.clear();
  names_ = durable_names_;
}

void SimFileSystem::Stop() { stopped_ = true; }

void SimFileSystem::Restart() {
  kinds_since_start_.clear();
  ++generation_;
  locks_.clear();
  stopped_ = false;
  StopNoMore();
}

void SimFileSystem::StopNoMore() {
  stop_before_ = stop_before_sync_ = 0;
  stop_before_kind_.clear();
}

void SimFileSystem::Crash() {
  Restart();
  CrashNames();
  for (const auto& [name, inode] : names_) inode->image.Crash(&random_);
  CountUsed();
}

void SimFileSystem::Empty() {
  names_.clear();
  durable_names_.clear();
  pending_names_.clear();
  CountUsed();
}

std::unique_ptr<SimFileSystem> SimFileSystem::CopyAfterCrash(Random random) const {
  auto copy = std::make_unique<SimFileSystem>(random);
  std::map<const Inode*, InodePtr> copies;  // Files may have several names.
  const auto copy_of = [&copies](const InodePtr& inode) {
    InodePtr& made = copies[inode.get()];
    if (made == nullptr) made = std::make_shared<Inode>(*inode);
    return made;
  };
  for (const auto& [name, inode] : durable_names_) copy->durable_names_[name] = copy_of(inode);
  for (const NameChange& change : pending_names_) {
    copy->pending_names_.push_back({change.removed, change.added, copy_of(change.inode)});
  }
  copy->Crash();
  return copy;
}

}  // namespace tikv::sim
