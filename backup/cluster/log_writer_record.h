// What PD knows of a cluster's backup log.
#pragma once

#include <nlohmann/json.hpp>
#include <string>

#include "backup/repository/manifest.h"

namespace tikv::client {

// PD's item protocol::kLogWriterItem.
struct LogWriterRecord {
  std::string location;  // Repository::Id.
  std::string writer;    // Repository::writer_id.
  std::string history;
  uint64_t generation = 0;
  uint64_t begin_ts = 0;  // Earlier pieces may be of another history.
  uint64_t ts = 0;        // No piece ends later.
  // The last row up to `ts` that was not deleted with a range since: its key in hex, or "" if there
  // is none, and the checksum of what a read finds there.
  std::string last_key;
  Checksum last_pair;
  // The same for the last row that is not a deletion.  It also shows a rollback of rows that have
  // left every value as it was.
  std::string put_key;
  uint64_t put_ts = 0;
};

NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(LogWriterRecord, location, writer, history,
                                                generation, begin_ts, ts, last_key, last_pair,
                                                put_key, put_ts)

}  // namespace tikv::client
