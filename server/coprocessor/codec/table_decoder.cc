#include "server/coprocessor/codec/table_decoder.h"

#include <algorithm>

#include "lib/base/bytes.h"
#include "server/coprocessor/codec/row_v2.h"

namespace tikv::copr {

TableDecoder::TableDecoder(std::vector<ScanColumn> columns, const std::vector<int64_t>& primary_key,
                           EvalContext* context)
    : context_(context) {
  sources_.reserve(columns.size());
  for (ScanColumn& column : columns) {
    Source& source = sources_.emplace_back(Source{std::move(column)});
    const auto found = std::ranges::find(primary_key, source.id);
    if (found != primary_key.end()) source.handle_position = found - primary_key.begin();
  }
}

void TableDecoder::Reset(std::span<const Record> records) {
  records_ = records;
  resume_at_.clear();
}

void TableDecoder::Decode(size_t column, Rows rows, Column* out) {
  Source& source = sources_[column];
  const ValueDecoder decoder(&source.type, context_);
  const bool in_key = source.outside_row();
  const auto decode = [&](size_t row) {
    if (in_key) return DecodeKeyColumn(source, row, out);
    return records_[row].value.starts_with(RowV2::kVersion)
               ? DecodeRowV2(source, decoder, row, out)
               : DecodeRowV1(source, decoder, row, out);
  };
  for (const uint16_t row : rows) {
    if (!context_->failed() && decode(row)) continue;
    out->SetNull(row);
    if (context_->failed()) continue;
    context_->Fail(ErrorCode::kUnknown, "cannot decode column {} of the row at key {}", source.id,
                   Hex(records_[row].key));
  }
}

bool TableDecoder::DecodeKeyColumn(const Source& source, size_t row, Column* out) const {
  const std::optional<TableKey> key = TableKey::Parse(records_[row].key, 'r');
  if (!key || out->type() != EvalType::kInt) return false;
  if (source.is_int_handle) {
    if (key->rest.size() != 8) return false;
    out->Set(row, ReadComparableInt(key->rest));
  } else if (source.id == ScanColumn::kCommitTs) {
    out->Set(row, static_cast<int64_t>(records_[row].commit_ts));
  } else {
    out->Set(row, key->table_id);
  }
  return true;
}

bool TableDecoder::DecodeRowV2(Source& source, const ValueDecoder& decoder, size_t row,
                               Column* out) {
  const std::optional<RowV2> parsed = RowV2::Parse(records_[row].value);
  if (!parsed) return false;
  std::string_view cell;
  switch (parsed->Find(source.id, &source.position_hint, &cell)) {
    case RowV2::Cell::kValue:
      return decoder.FromCell(cell, out, row);
    case RowV2::Cell::kNull:
      out->SetNull(row);
      return true;
    case RowV2::Cell::kMissing:
      return DecodeMissing(source, decoder, row, out);
    case RowV2::Cell::kDamaged:
      break;
  }
  return false;
}

// Format 1 is pairs of datums, column id and value, or a single NULL for a row without any.
bool TableDecoder::DecodeRowV1(const Source& source, const ValueDecoder& decoder, size_t row,
                               Column* out) {
  const std::string_view bytes = records_[row].value;
  if (bytes.size() <= 1) return DecodeMissing(source, decoder, row, out);
  resume_at_.resize(records_.size());
  const size_t start = resume_at_[row];
  for (std::string_view rest : {bytes.substr(start), bytes.substr(0, start)}) {
    while (!rest.empty()) {
      const std::optional<std::string_view> id = CutDatum(&rest);
      const std::optional<std::string_view> value = id ? CutDatum(&rest) : std::nullopt;
      if (!value) return false;
      if (DatumToInt(*id) != source.id) continue;
      resume_at_[row] = rest.data() - bytes.data();
      return decoder.FromDatum(*value, out, row);
    }
  }
  return DecodeMissing(source, decoder, row, out);
}

bool TableDecoder::DecodeMissing(const Source& source, const ValueDecoder& decoder, size_t row,
                                 Column* out) {
  std::string_view datums = source.default_datum;
  if (source.handle_position) {
    const std::optional<TableKey> key = TableKey::Parse(records_[row].key, 'r');
    if (!key) return false;
    datums = key->rest;
  } else if (datums.empty()) {
    out->SetNull(row);
    return !source.type.has(FieldType::kNotNull);
  }
  std::optional<std::string_view> datum = CutDatum(&datums);
  for (size_t i = source.handle_position.value_or(0); i > 0 && datum; --i)
    datum = CutDatum(&datums);
  return datum && decoder.FromDatum(*datum, out, row);
}

}  // namespace tikv::copr
