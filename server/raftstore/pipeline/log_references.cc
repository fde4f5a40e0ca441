#include "server/raftstore/pipeline/log_references.h"

#include "lib/base/bytes.h"
#include "lib/base/check.h"
#include "lib/base/status.h"
#include "server/port/write_command.h"

namespace tikv::server {

std::optional<engine::LoggedChanges> ReferToLog(const raftlog::RaftLog& log,
                                                raftlog::GroupId region,
                                                const eraftpb::Entry& entry,
                                                std::string_view commands) {
  constexpr size_t kMinBytes = 512;  // Each reference costs a read after a crash.
  if (commands.size() < kMinBytes) return std::nullopt;
  CHECK(commands.end() == std::string_view(entry.data()).end());
  std::optional<raftlog::PinnedEntry> pinned = log.PinEntry(region, entry.index(), entry.term());
  if (!pinned) return std::nullopt;
  const raftlog::EntryPlace& place = pinned->place;
  CHECK_LE(entry.data().size(), place.size);
  engine::LoggedChanges changes{.file = std::move(pinned->file), .file_bytes = pinned->file_bytes};
  for (const uint32_t field : {place.segment, place.offset, place.size, place.checksum})
    PutVarint(&changes.reference, field);
  PutVarint(&changes.reference, commands.size());
  return changes;
}

absl::Status ResolveLogReference(raftlog::PlaceReader* log, std::string_view reference,
                                 engine::WriteBatch* batch) {
  raftlog::EntryPlace place;
  uint32_t command_bytes = 0;
  for (uint32_t* field :
       {&place.segment, &place.offset, &place.size, &place.checksum, &command_bytes})
    *field = static_cast<uint32_t>(GetVarint(&reference).value_or(0));
  if (command_bytes == 0 || command_bytes > place.size || !reference.empty())
    return DataLoss("a reference to the Raft log is malformed");
  ASSIGN_OR_RETURN(const std::string_view data, log->Read(place));
  return WriteCommand::AppendTo(data.substr(data.size() - command_bytes), batch);
}

}  // namespace tikv::server
