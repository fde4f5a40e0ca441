// IndexDecoder: the columns of index entries.
//
// The key holds the indexed values (sort keys, for strings with a collation) and, unless the entry
// is unique, the handle.  The value has one of three layouts:
//
//   legacy      '0', or an integer handle (BE64)
//   version 0   tail length, options, padding, perhaps an integer handle (BE64)
//   version 1   tail length, 125, 1, options
//   options     127, length (BE16), common handle; 126, partition id; a RowV2 of original strings
#pragma once

#include <vector>

#include "server/coprocessor/codec/record.h"

namespace tikv::copr {

// Locates all columns of an entry when the first is needed, and decodes each on demand.
class IndexDecoder final : public RecordDecoder {
 public:
  // `columns` are the indexed columns, then the handle's if wanted, then the partition's id if
  // wanted.  A common handle has `common_handle_columns`.  `context` must outlive this.
  IndexDecoder(std::vector<ScanColumn> columns, size_t common_handle_columns, EvalContext* context);

  void Reset(std::span<const Record> records) override;
  void Decode(size_t column, Rows rows, Column* out) override;

 private:
  // What an entry holds besides its datums.
  struct Entry {
    bool valid = false;
    bool version1 = false;
    int64_t int_handle = 0;
    int64_t partition_id = 0;
    std::string_view originals;
  };

  bool Locate(size_t row);
  bool CutDatums(std::string_view* in, size_t row, size_t first, size_t end);
  bool DecodeOne(size_t column, const ValueDecoder& decoder, size_t row, Column* out);
  bool RestoreSpaces(std::string_view count, size_t row, Column* out);

  const std::vector<ScanColumn> columns_;
  EvalContext* const context_;
  size_t indexed_ = 0;      // Columns below this come from the key's values...
  size_t with_handle_ = 0;  // ...and those from there to this from the handle.
  bool int_handle_ = false;

  std::span<const Record> records_;
  std::vector<Entry> entries_;            // By row; empty until a column is needed.
  std::vector<std::string_view> datums_;  // By row, then column.
};

}  // namespace tikv::copr
