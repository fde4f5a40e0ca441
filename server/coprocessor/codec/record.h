// Records: the key-value pairs of tables and indexes.
//
//   row          't' table id "_r" handle
//   index entry  't' table id "_i" index id, the indexed values, perhaps the handle
//
// Ids and integer handles are memcomparable, 8 bytes each.  A common handle is the datums of the
// primary key.  On API V2 a keyspace prefix of four bytes comes first.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "protocol/keyspace.h"
#include "server/coprocessor/codec/datum.h"

namespace tikv::copr {

// One pair, as a transaction sees it.
struct Record {
  std::string_view key;
  std::string_view value;
  uint64_t commit_ts = 0;
};

// The two parts of a row's or an index entry's key.
struct TableKey {
  // `kind` is 'r' or 'i'.  nullopt if the key is not of that kind.
  static std::optional<TableKey> Parse(std::string_view key, char kind) {
    if (key.size() > protocol::kKeyspacePrefixBytes && key[0] == protocol::kTxnKeyMode)
      key.remove_prefix(protocol::kKeyspacePrefixBytes);
    const size_t prefix = kind == 'i' ? 19 : 11;
    if (key.size() < prefix || key[0] != 't' || key[9] != '_' || key[10] != kind) {
      return std::nullopt;
    }
    return TableKey{ReadComparableInt(key.substr(1)), key.substr(prefix)};
  }

  int64_t table_id = 0;
  std::string_view rest;  // The handle, or what follows the index id.
};

// A column that a scan produces.
struct ScanColumn {
  // Ids of columns that no table declares.
  static constexpr int64_t kPartitionId = -2;
  static constexpr int64_t kPhysicalTableId = -3;
  static constexpr int64_t kCommitTs = -5;

  // In a table scan, whether the row's value is not needed for it.
  bool outside_row() const { return is_int_handle || id == kPhysicalTableId || id == kCommitTs; }

  int64_t id = 0;
  FieldType type;
  bool is_int_handle = false;
  std::string default_datum;  // For rows written before the column was added; empty if none.
};

// Decodes the columns of a scan's records, one column at a time.
class RecordDecoder {
 public:
  virtual ~RecordDecoder() = default;

  // Starts on a new batch.  The records must stay valid until the next one.
  virtual void Reset(std::span<const Record> records) = 0;
  // Sets `out` at `rows`.  A malformed record fails the request's context and gives NULL.  Each
  // call on one batch must ask for a subset of the rows of the call before.
  virtual void Decode(size_t column, Rows rows, Column* out) = 0;
};

}  // namespace tikv::copr
