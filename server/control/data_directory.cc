#include "server/control/data_directory.h"

#include <unistd.h>

#include "lib/base/check.h"
#include "lib/base/status.h"
#include "lib/env/posix/room.h"
#include "server/control/identity.h"

namespace tikv::server {

absl::Status DataDirectory::CheckExpectedIdentity(const std::string& engine_dir,
                                                  const std::string& log_dir) {
  if (expected_.empty()) return absl::OkStatus();
  const std::string& dir = config_.storage.data_dir;
  ASSIGN_OR_RETURN(const auto keys,
                   encryption::KeyRing::Load(files_, clock_, dir, config_.security.encryption));
  const auto found = PeekIdentity(engine_dir, keys.get());
  if (!found.ok()) return ExplainOpen(found.status(), "cannot read the store's identity");
  if (found->empty()) {
    const std::string& log_file = config_.log.file.filename;
    RETURN_IF_ERROR(config::CheckNoData(files_, dir, config::DataIn::kSubfolders, log_file));
    RETURN_IF_ERROR(config::CheckNoData(files_, log_dir, config::DataIn::kAnyEntry, log_file));
  }
  return config::CheckDataIdentity(expected_, *found, "store", dir);
}

absl::Status DataDirectory::Lock() {
  const std::string& dir = config_.storage.data_dir;
  if (absl::Status s = files_->CreateDirs(dir); !s.ok()) {
    return Annotate(s, "cannot create the data directory, see --data-dir");
  }
  if (files_->Exists(JoinPath(dir, "region-meta"))) {
    return FailedPrecondition("data directory {} belongs to a PD member; use another --data-dir",
                              dir);
  }
  auto lock = files_->Lock(JoinPath(dir, "LOCK"));
  if (absl::IsUnavailable(lock.status())) {
    return FailedPrecondition(
        "data directory {} is in use by another tikv-server: stop that process, or use another "
        "--data-dir",
        dir);
  }
  if (!lock.ok()) return Annotate(lock.status(), "cannot lock the data directory");
  lock_ = *std::move(lock);
  return absl::OkStatus();
}

absl::Status DataDirectory::AwaitSpace(uint64_t bytes, const std::function<bool()>& interrupted) {
  std::vector<std::string> folders = {config_.storage.data_dir};
  if (!config_.raft_engine.dir.empty()) folders.push_back(config_.raft_engine.dir);
  return AwaitRoom(files_, folders, bytes, interrupted,
                   [this](const std::string& folder, uint64_t free) {
                     constexpr std::string_view kText = "the disk is full, waiting for free space";
                     LOG_WARN(log_, kText, {"folder", folder}, {"free_bytes", free});
                     PrintIfLoggingToFile(fmt::format("{} (directory {})", kText, folder));
                   });
}

absl::Status DataDirectory::OpenKeys() {
  CHECK(lock_ != nullptr) << "opening the keys may rotate them, which needs the directory's lock";
  ASSIGN_OR_RETURN(keys_, encryption::KeyRing::Open(files_, clock_, config_.storage.data_dir,
                                                    config_.security.encryption));
  user_files_.emplace(files_, keys_.get());
  return absl::OkStatus();
}

void DataDirectory::CollectEncryption(metrics::Samples* samples) const {
  samples->AddGauge("tikv_encryption_is_initialized", "Whether the store has data keys.", {},
                    keys_ == nullptr ? 0 : 1);
  if (keys_ == nullptr) return;
  samples->AddGauge("tikv_encryption_data_key_storage_total", "Data keys.", {},
                    static_cast<double>(keys_->size()));
  if (const auto file = ReadFile(files_, JoinPath(config_.storage.data_dir, "key.dict"));
      file.ok()) {
    samples->AddGauge("tikv_encryption_meta_file_size_bytes", "Size of the file of data keys.",
                      {{"name", "key_dictionary"}}, static_cast<double>(file->size()));
  }
}

absl::Status DataDirectory::ExplainOpen(const absl::Status& status, std::string_view what) const {
  if (!absl::IsResourceExhausted(status)) return Annotate(status, what);
  return ResourceExhausted(
      "data directory {} cannot be opened: {}; free some disk space or raise the open file "
      "limit, then restart",
      config_.storage.data_dir, Message(status));
}

// Whoever expects an identity discards a store whose disk is blank.  That must not happen to one
// whose log is only elsewhere, because raft-engine.dir has been added or removed.
absl::Status DataDirectory::ExplainMissingLog(const absl::Status& status) const {
  const std::string& dir = config_.raft_engine.dir;
  const auto blank = [this](const std::string& folder) {
    return config::CheckNoData(files_, folder, config::DataIn::kAnyEntry, config_.log.file.filename)
        .ok();
  };
  const bool lost = absl::IsFailedPrecondition(status) && !dir.empty() && blank(dir) &&
                    blank(JoinPath(config_.storage.data_dir, "raft-engine"));
  if (lost) RETURN_IF_ERROR(config::CheckDataIdentity(expected_, {}, "store", dir));
  return status;
}

void DataDirectory::ExitOnFullDisk(const absl::Status& status) const {
  const std::string text = fmt::format(
      "cannot write to data directory {} ({}), so this store is stopping; no data is lost, and if "
      "the disk is still full after a restart, the store waits for free space",
      config_.storage.data_dir, Message(status));
  LOG_FATAL(log_, text, {"error", status});
  PrintIfLoggingToFile(text);
  _exit(1);
}

void DataDirectory::ExitOnError(const absl::Status& status) const {
  LOG_FATAL(log_, "fatal store error", {"error", status});
  PrintIfLoggingToFile(fmt::format("fatal store error: {}", Message(status)));
  _exit(1);
}

void DataDirectory::PrintIfLoggingToFile(std::string_view text) const {
  if (!config_.log.file.filename.empty()) log::PrintToStderr("tikv-server", text, log_.style());
}

}  // namespace tikv::server
