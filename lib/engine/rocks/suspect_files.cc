#include "lib/engine/rocks/suspect_files.h"

#include <absl/strings/ascii.h>
#include <absl/strings/cord.h>

#include "lib/base/check.h"
#include "lib/engine/rocks/blob_file.h"
#include "lib/engine/rocks/nonblocking_reads.h"
#include "lib/engine/rocks/status.h"
#include "lib/engine/table_damage.h"

namespace tikv::engine {
namespace {

// Calls a missing file corrupt, and adds the file's path to an error about a blob.  Errors about
// other files have theirs already.
rocksdb::Status AsDamage(const rocksdb::Status& error, const std::string& prefix) {
  if (error.IsPathNotFound()) return rocksdb::Status::Corruption(error.ToString());
  if (!error.IsCorruption() || LastBlobFileRead() == 0) return error;
  const std::string text = error.getState() == nullptr ? "" : error.getState();
  const bool about_blob = absl::AsciiStrToLower(text).find("blob") != std::string::npos ||
                          text == "Column family ID mismatch";
  if (!about_blob || text.find(prefix) != std::string::npos) return error;
  return rocksdb::Status::Corruption(text + " in " + prefix + BlobFileName(LastBlobFileRead()));
}

}  // namespace

absl::Status SuspectFiles::FailRead(const rocksdb::Status& error, std::string_view what) {
  CHECK(!error.ok());
  absl::Status status = FromRocks(AsDamage(error, prefix_), what);
  if (Note(error) == Response::kRetryElsewhere) {
    status.SetPayload({kRetryElsewhere.data(), kRetryElsewhere.size()}, absl::Cord());
  }
  return status;
}

void SuspectFiles::Add(const std::string& name, std::string error) {
  const MutexLock lock(&mutex_);
  files_.try_emplace(name, Suspect{std::move(error)});
}

void SuspectFiles::SetResponse(const std::string& name, Response response) {
  const MutexLock lock(&mutex_);
  const auto found = files_.find(name);
  CHECK(found != files_.end()) << name;
  found->second.response = response;
}

void SuspectFiles::Remove(const std::string& name) {
  const MutexLock lock(&mutex_);
  files_.erase(name);
}

std::map<std::string, std::string> SuspectFiles::List() const {
  std::map<std::string, std::string> errors;
  const MutexLock lock(&mutex_);
  for (const auto& [name, suspect] : files_) errors.emplace(name, suspect.error);
  return errors;
}

SuspectFiles::Response SuspectFiles::Note(const rocksdb::Status& error) {
  const rocksdb::Status damage = AsDamage(error, prefix_);
  if (!enabled_ || !damage.IsCorruption()) return Response::kStopWrites;
  std::string text = damage.ToString();
  const std::optional<std::string> name = FileNamedIn(text);
  if (!name) return Response::kStopWrites;
  const MutexLock lock(&mutex_);
  return files_.try_emplace(*name, Suspect{std::move(text)}).first->second.response;
}

std::optional<std::string> SuspectFiles::FileNamedIn(const std::string& text) const {
  const size_t path = text.find(prefix_);
  if (path == std::string::npos) return std::nullopt;
  const std::string_view rest = std::string_view(text).substr(path + prefix_.size());
  const size_t digits = rest.find_first_not_of("0123456789");
  if (digits == std::string::npos) return std::nullopt;
  for (const std::string_view suffix : {std::string_view(".sst"), kBlobSuffix}) {
    if (rest.substr(digits).starts_with(suffix))
      return std::string(rest.substr(0, digits + suffix.size()));
  }
  return std::nullopt;
}

}  // namespace tikv::engine
