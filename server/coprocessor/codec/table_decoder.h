// TableDecoder: the columns of table rows, in row formats 1 and 2.
#pragma once

#include <optional>
#include <vector>

#include "server/coprocessor/codec/record.h"

namespace tikv::copr {

// A column comes from the row if it is there; otherwise from the handle or its default.
class TableDecoder final : public RecordDecoder {
 public:
  // `primary_key` has the ids of a common handle's columns, in order.  `context` must outlive this.
  TableDecoder(std::vector<ScanColumn> columns, const std::vector<int64_t>& primary_key,
               EvalContext* context);

  void Reset(std::span<const Record> records) override;
  void Decode(size_t column, Rows rows, Column* out) override;

 private:
  struct Source : ScanColumn {
    std::optional<size_t> handle_position;
    size_t position_hint = 0;
  };

  bool DecodeKeyColumn(const Source& source, size_t row, Column* out) const;
  bool DecodeRowV2(Source& source, const ValueDecoder& decoder, size_t row, Column* out);
  bool DecodeRowV1(const Source& source, const ValueDecoder& decoder, size_t row, Column* out);
  bool DecodeMissing(const Source& source, const ValueDecoder& decoder, size_t row, Column* out);

  std::vector<Source> sources_;
  EvalContext* const context_;
  std::span<const Record> records_;
  // By row of format 1: the offset behind the column found last, where the next is likely to be.
  std::vector<uint32_t> resume_at_;
};

}  // namespace tikv::copr
