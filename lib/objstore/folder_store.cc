#include "lib/objstore/folder_store.h"

#include "lib/base/bytes.h"
#include "lib/base/status.h"
#include "lib/encryption/crypto.h"
#include "lib/env/posix/shared_folder.h"

namespace tikv::objstore {
namespace {

class FolderWriter final : public ObjectWriter {
 public:
  FolderWriter(FileSystem* fs, std::string path)
      : fs_(fs),
        path_(std::move(path)),
        temporary_(fmt::format("{}.{}.tmp", path_, Hex(encryption::SecureRandom(4)))) {}
  ~FolderWriter() override {
    if (file_ != nullptr) fs_->Remove(temporary_).IgnoreError();
  }

  absl::Status Open(const OnCreated& on_created) {
    ASSIGN_OR_RETURN(file_, fs_->Open(temporary_, OpenOptions::CreateNew()));
    on_created(temporary_);
    return absl::OkStatus();
  }

  // On a disk that it shares with the Raft log, one large sync would hold up every write.
  absl::Status Append(std::string_view bytes) override {
    constexpr size_t kSyncBytes = 1 << 20;
    RETURN_IF_ERROR(file_->Append(bytes));
    unsynced_ += bytes.size();
    if (unsynced_ < kSyncBytes) return absl::OkStatus();
    unsynced_ = 0;
    return file_->SyncData();
  }

  absl::Status Commit() override {
    RETURN_IF_ERROR(file_->Sync());
    RETURN_IF_ERROR(fs_->Rename(temporary_, path_));
    file_ = nullptr;
    return fs_->SyncDir(DirName(path_));
  }

 private:
  FileSystem* const fs_;
  const std::string path_;
  const std::string temporary_;
  std::unique_ptr<File> file_;
  size_t unsynced_ = 0;
};

class FolderStore final : public ObjectStore {
 public:
  FolderStore(FileSystem* fs, std::string root, OnCreated on_created)
      : fs_(fs), root_(std::move(root)), on_created_(std::move(on_created)) {}

  absl::StatusOr<std::unique_ptr<ObjectWriter>> Create(const std::string& name) override {
    RETURN_IF_ERROR(CheckName(name));
    const std::string path = JoinPath(root_, name);
    RETURN_IF_ERROR(CreatePath(DirName(path)));
    auto writer = std::make_unique<FolderWriter>(fs_, path);
    RETURN_IF_ERROR(writer->Open(on_created_));
    return writer;
  }

  absl::Status Put(const std::string& name, std::string_view bytes) override {
    ASSIGN_OR_RETURN(const std::unique_ptr<ObjectWriter> writer, Create(name));
    RETURN_IF_ERROR(writer->Append(bytes));
    return writer->Commit();
  }

  absl::Status PutIfAbsent(const std::string& name, std::string_view bytes) override {
    const std::string draft = fmt::format("{}.{}.tmp", name, Hex(encryption::SecureRandom(4)));
    RETURN_IF_ERROR(Put(draft, bytes));
    const std::string path = JoinPath(root_, name);
    const absl::Status linked = LinkFile(JoinPath(root_, draft), path);
    Remove(draft).IgnoreError();
    return linked.ok() ? fs_->SyncDir(DirName(path)) : linked;
  }

  absl::Status Read(const std::string& name, Sink sink) override {
    RETURN_IF_ERROR(CheckName(name));
    ASSIGN_OR_RETURN(const auto file, fs_->Open(JoinPath(root_, name), OpenOptions::Read()));
    std::string buffer(256 << 10, '\0');
    for (uint64_t offset = 0;; offset += buffer.size()) {
      ASSIGN_OR_RETURN(const size_t read, file->ReadAt(offset, buffer.data(), buffer.size()));
      RETURN_IF_ERROR(sink({buffer.data(), read}));
      if (read < buffer.size()) return absl::OkStatus();
    }
  }

  absl::StatusOr<std::vector<Entry>> List(const std::string& folder) override {
    if (!folder.empty()) RETURN_IF_ERROR(CheckName(folder));
    const std::string dir = JoinPath(root_, folder);
    const auto names = fs_->List(dir);
    std::vector<Entry> entries;
    if (absl::IsNotFound(names.status())) return entries;
    RETURN_IF_ERROR(names.status());
    for (const std::string& name : *names) {
      const std::string path = JoinPath(dir, name);
      entries.push_back({name, fs_->FileSize(path).value_or(0), fs_->Exists(path + "/.")});
    }
    return entries;
  }

  absl::Status CreateFolder(const std::string& folder) override {
    RETURN_IF_ERROR(CheckName(folder));
    return CreatePath(JoinPath(root_, folder));
  }

  absl::Status Remove(const std::string& name) override {
    RETURN_IF_ERROR(CheckName(name));
    const absl::Status removed = fs_->Remove(JoinPath(root_, name));
    return absl::IsNotFound(removed) ? absl::OkStatus() : removed;
  }

  absl::Status RemoveFolder(const std::string& folder) override {
    RETURN_IF_ERROR(CheckName(folder));
    Remove(folder).IgnoreError();  // A symbolic link goes here, so its target is not emptied.
    ASSIGN_OR_RETURN(const std::vector<Entry> entries, List(folder));
    for (const Entry& entry : entries) {
      const std::string name = folder + "/" + entry.name;
      RETURN_IF_ERROR(entry.is_folder ? RemoveFolder(name) : Remove(name));
    }
    return Remove(folder);
  }

 private:
  absl::Status CreatePath(const std::string& path) {
    const bool is_new = !fs_->Exists(path);
    const std::string parent = DirName(path);
    if (is_new && parent.size() > 1 && !fs_->Exists(parent)) RETURN_IF_ERROR(CreatePath(parent));
    RETURN_IF_ERROR(fs_->CreateDirs(path));  // Also makes an existing one durable.
    if (is_new) on_created_(path);
    return absl::OkStatus();
  }

  FileSystem* const fs_;
  const std::string root_;
  const OnCreated on_created_;
};

}  // namespace

std::unique_ptr<ObjectStore> NewFolderStore(FileSystem* fs, std::string root,
                                            OnCreated on_created) {
  return std::make_unique<FolderStore>(fs, std::move(root), std::move(on_created));
}

}  // namespace tikv::objstore
