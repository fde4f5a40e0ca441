#include "lib/engine/mem/journal.h"

#include "lib/base/bytes.h"
#include "lib/base/status.h"

namespace tikv::engine {
namespace {

constexpr uint64_t kMaxJournal = 4ull << 30;
constexpr std::string_view kJournal = ".journal", kNote = ".note", kLock = "LOCK";

// The copy's end, and its checksum.
constexpr size_t kJournalHeaderSize = 16;
uint64_t HeaderChecksum(uint64_t copy_end) { return ~copy_end * 0x9e3779b97f4a7c15ull; }

// A sector that is written when the power goes may lose all that is in it.
constexpr uint64_t kSector = 512;
uint64_t SectorEnd(uint64_t offset) { return (offset + kSector - 1) / kSector * kSector; }

// Takes the changes at the front of `*rest`, which is at `*offset` of the journal.  Those that were
// written after a sync begin a sector, and their seed says that nothing is missing before them.
std::string_view TakeNext(std::string_view* rest, uint64_t* offset) {
  const std::string_view changes = TakeChanges(rest, *offset);
  const uint64_t sector = SectorEnd(*offset);
  if (!changes.empty() || sector - *offset > rest->size()) return changes;
  const std::string_view gap = rest->substr(0, sector - *offset);
  if (gap.find_first_not_of('\0') != std::string_view::npos) return {};
  std::string_view after = rest->substr(gap.size());
  const std::string_view synced = TakeChanges(&after, ~sector);
  if (!synced.empty()) {
    *rest = after;
    *offset = sector;
  }
  return synced;
}

}  // namespace

std::string Journal::Path(std::string_view ending) const {
  return JoinPath(dir_, fmt::format("{:016x}{}", number_, ending));
}

absl::Status Journal::Done(const absl::Status& s) {
  if (!s.ok()) failed_ = Annotate(s, "engine");
  return failed_;
}

absl::StatusOr<std::unique_ptr<Journal>> Journal::Open(FileSystem* fs, const std::string& dir) {
  std::unique_ptr<Journal> journal(new Journal(fs, dir));
  RETURN_IF_ERROR(fs->CreateDirs(dir));
  ASSIGN_OR_RETURN(journal->lock_, fs->Lock(JoinPath(dir, kLock)));
  return journal;
}

absl::StatusOr<std::vector<ChangesFile>> Journal::LoadNotes(
    const std::vector<std::string>& names) const {
  std::vector<ChangesFile> notes;
  const std::string prefix = fmt::format("{:016x}-", number_);
  for (const std::string& name : names) {  // Sorted.
    if (!name.starts_with(prefix) || !name.ends_with(kNote)) continue;
    ASSIGN_OR_RETURN(ChangesFile note, ReadChangesFile(fs_, JoinPath(dir_, name)));
    notes.push_back(std::move(note));
  }
  return notes;
}

absl::Status Journal::Load(absl::FunctionRef<void(std::string_view)> apply) {
  ASSIGN_OR_RETURN(const std::vector<std::string> names, fs_->List(dir_));
  for (const std::string& name : names) {
    if (name.ends_with(kJournal)) number_ = strtoull(name.c_str(), nullptr, 16);
  }
  if (number_ == 0) return absl::OkStatus();  // New.
  ASSIGN_OR_RETURN(const std::vector<ChangesFile> notes, LoadNotes(names));
  ASSIGN_OR_RETURN(const std::string bytes, ReadFile(fs_, Path(kJournal), kMaxJournal));
  std::string_view rest = bytes;
  if (rest.size() < kJournalHeaderSize ||
      GetLittle64(rest.substr(8)) != HeaderChecksum(GetLittle64(rest))) {
    return DataLoss("{}: damaged header", Path(kJournal));
  }
  const uint64_t copy_end = GetLittle64(rest);
  rest.remove_prefix(kJournalHeaderSize);
  auto note = notes.begin();
  while (true) {
    uint64_t offset = bytes.size() - rest.size();
    const std::string_view changes = TakeNext(&rest, &offset);
    if (changes.empty()) {
      if (offset < copy_end) return DataLoss("{}: damaged at {}", Path(kJournal), offset);
      break;
    }
    for (; note != notes.end() && note->number <= offset; ++note) apply(note->changes);
    apply(changes);
  }
  for (; note != notes.end(); ++note) apply(note->changes);
  return absl::OkStatus();
}

absl::Status Journal::BeginCopy() {
  RETURN_IF_ERROR(failed_);
  ++number_;
  notes_ = note_bytes_ = 0;
  auto file = fs_->Open(Path(".tmp"), OpenOptions::Replace());
  RETURN_IF_ERROR(Done(file.status()));
  file_ = *std::move(file);
  end_ = kJournalHeaderSize;
  synced_end_ = 0;
  return absl::OkStatus();
}

absl::Status Journal::EndCopy() {
  copy_end_ = end_;
  std::string header;
  PutLittle64(&header, copy_end_);
  PutLittle64(&header, HeaderChecksum(copy_end_));
  RETURN_IF_ERROR(Done(file_->WriteAt(0, header)));
  RETURN_IF_ERROR(Sync());
  RETURN_IF_ERROR(Done(fs_->Rename(Path(".tmp"), Path(kJournal))));
  RETURN_IF_ERROR(Done(fs_->SyncDir(dir_)));
  return Done(RemoveOld());
}

absl::Status Journal::RemoveOld() {
  ASSIGN_OR_RETURN(const std::vector<std::string> names, fs_->List(dir_));
  const std::string current = fmt::format("{:016x}{}", number_, kJournal);
  for (const std::string& name : names) {
    if (name != current && name != kLock) RETURN_IF_ERROR(fs_->Remove(JoinPath(dir_, name)));
  }
  return absl::OkStatus();
}

absl::Status Journal::Append(std::string* changes) {
  RETURN_IF_ERROR(failed_);
  SealChanges(changes, end_ == synced_end_ ? ~end_ : end_);
  RETURN_IF_ERROR(Done(file_->WriteAt(end_, *changes)));
  end_ += changes->size();
  return absl::OkStatus();
}

absl::Status Journal::Sync() {
  RETURN_IF_ERROR(failed_);
  if (synced_end_ == end_) return absl::OkStatus();
  RETURN_IF_ERROR(Done(file_->SyncData()));
  synced_end_ = end_ = SectorEnd(end_);
  return absl::OkStatus();
}

absl::Status Journal::AppendNote(std::string changes) {
  RETURN_IF_ERROR(failed_);
  const std::string bytes = EncodeChangesFile({end_, std::move(changes)});
  note_bytes_ += bytes.size();
  return Done(WriteFileAtomic(fs_, Path(fmt::format("-{:08x}{}", notes_++, kNote)), bytes));
}

}  // namespace tikv::engine
