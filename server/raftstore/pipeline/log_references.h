// References from the engine's write-ahead log to the Raft log, so that a write is logged once.
//
// A reference is five varints: the entry's segment, offset, size and checksum, and the size of the
// write commands at its end.
#pragma once

#include <optional>
#include <string_view>

#include "lib/engine/engine.h"
#include "lib/raftlog/place_reader.h"
#include "proto/eraftpb.pb.h"

namespace tikv::server {

// For the `commands` at the end of the entry's data; the caller sets the marks.  nullopt if they
// are too small to be worth it, or not yet durable in this log.
std::optional<engine::LoggedChanges> ReferToLog(const raftlog::RaftLog& log,
                                                raftlog::GroupId region,
                                                const eraftpb::Entry& entry,
                                                std::string_view commands);

// Appends the changes of the commands that `reference` names.
absl::Status ResolveLogReference(raftlog::PlaceReader* log, std::string_view reference,
                                 engine::WriteBatch* batch);

}  // namespace tikv::server
