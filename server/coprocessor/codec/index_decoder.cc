#include "server/coprocessor/codec/index_decoder.h"

#include <algorithm>

#include "lib/base/bytes.h"
#include "server/coprocessor/codec/row_v2.h"

namespace tikv::copr {
namespace {

constexpr char kIndexVersionFlag = 125;
constexpr char kPartitionIdFlag = 126;
constexpr char kCommonHandleFlag = 127;
constexpr size_t kLongestLegacyValue = 9;

struct IndexValue {
  bool version1 = false;
  std::string_view int_handle;
  std::string_view common_handle;
  std::optional<int64_t> partition_id;
  std::string_view originals;
};

std::optional<int64_t> CutPartitionId(std::string_view* in) {
  if (in->size() < 9 || in->front() != kPartitionIdFlag) return std::nullopt;
  const int64_t id = ReadComparableInt(in->substr(1));
  in->remove_prefix(9);
  return id;
}

std::optional<IndexValue> ParseIndexValue(std::string_view bytes) {
  if (bytes.size() <= kLongestLegacyValue) return IndexValue{.int_handle = bytes.substr(0, 8)};
  const size_t tail = static_cast<uint8_t>(bytes[0]);
  IndexValue value{.version1 = tail <= 1 && bytes[1] == kIndexVersionFlag && bytes[2] == 1};
  const size_t header = value.version1 ? 3 : 1;
  if (header + tail > bytes.size()) return std::nullopt;
  value.int_handle = bytes.substr(bytes.size() - tail, 8);
  std::string_view options = bytes.substr(header, bytes.size() - header - tail);
  if (options.size() >= 3 && options[0] == kCommonHandleFlag) {
    const size_t length = static_cast<uint8_t>(options[1]) << 8 | static_cast<uint8_t>(options[2]);
    if (3 + length > options.size()) return std::nullopt;
    value.common_handle = options.substr(3, length);
    options.remove_prefix(3 + length);
  }
  value.partition_id = CutPartitionId(&options);
  if (options.starts_with(RowV2::kVersion)) value.originals = options;
  return value;
}

}  // namespace

IndexDecoder::IndexDecoder(std::vector<ScanColumn> columns, size_t common_handle_columns,
                           EvalContext* context)
    : columns_(std::move(columns)), context_(context), with_handle_(columns_.size()) {
  for (const int64_t id : {ScanColumn::kPhysicalTableId, ScanColumn::kPartitionId}) {
    if (with_handle_ > 0 && columns_[with_handle_ - 1].id == id) --with_handle_;
  }
  int_handle_ = with_handle_ > 0 && columns_[with_handle_ - 1].is_int_handle;
  const size_t handle_columns = int_handle_ ? 1 : common_handle_columns;
  if (handle_columns > with_handle_) {
    context_->Fail(ErrorCode::kUnknown, "the index scan has fewer columns than its handle");
  }
  indexed_ = with_handle_ - std::min(handle_columns, with_handle_);
}

void IndexDecoder::Reset(std::span<const Record> records) {
  records_ = records;
  entries_.clear();
}

void IndexDecoder::Decode(size_t column, Rows rows, Column* out) {
  if (entries_.empty()) {
    entries_.resize(records_.size());
    datums_.resize(records_.size() * with_handle_);
    for (const uint16_t row : rows) entries_[row].valid = Locate(row);
  }
  const ValueDecoder decoder(&columns_[column].type, context_);
  for (const uint16_t row : rows) {
    if (entries_[row].valid && !context_->failed() && DecodeOne(column, decoder, row, out))
      continue;
    out->SetNull(row);
    if (context_->failed()) continue;
    context_->Fail(ErrorCode::kUnknown, "cannot decode column {} of the index entry at key {}",
                   columns_[column].id, Hex(records_[row].key));
  }
}

bool IndexDecoder::Locate(size_t row) {
  std::optional<TableKey> key = TableKey::Parse(records_[row].key, 'i');
  const std::optional<IndexValue> value = ParseIndexValue(records_[row].value);
  if (!key || !value || !CutDatums(&key->rest, row, 0, indexed_)) return false;
  Entry& entry = entries_[row];
  entry.version1 = value->version1;
  entry.originals = value->originals;
  // A local index belongs to its partition's table.  A global one names the partition.
  const std::optional<int64_t> partition_in_key = CutPartitionId(&key->rest);
  entry.partition_id = value->partition_id.value_or(partition_in_key.value_or(key->table_id));
  if (!int_handle_) {
    std::string_view handle = value->common_handle.empty() ? key->rest : value->common_handle;
    return CutDatums(&handle, row, indexed_, with_handle_);
  }
  if (value->int_handle.size() == 8) {
    entry.int_handle = static_cast<int64_t>(ReadComparableUint(value->int_handle));
    return true;
  }
  const std::optional<int64_t> handle = DatumToInt(key->rest);
  entry.int_handle = handle.value_or(0);
  return handle.has_value();
}

bool IndexDecoder::CutDatums(std::string_view* in, size_t row, size_t first, size_t end) {
  for (size_t column = first; column < end; ++column) {
    const std::optional<std::string_view> datum = CutDatum(in);
    if (!datum) return false;
    datums_[row * with_handle_ + column] = *datum;
  }
  return true;
}

bool IndexDecoder::DecodeOne(size_t column, const ValueDecoder& decoder, size_t row, Column* out) {
  const Entry& entry = entries_[row];
  if (column >= with_handle_ || (column >= indexed_ && int_handle_)) {
    if (out->type() != EvalType::kInt) return false;
    out->Set(row, column >= with_handle_ ? entry.partition_id : entry.int_handle);
    return true;
  }
  if (!decoder.FromDatum(datums_[row * with_handle_ + column], out, row)) return false;
  // Version 0 restores only the indexed columns; version 1 the handle's too.
  const bool may_restore = out->type() == EvalType::kString && !out->null(row) &&
                           !entry.originals.empty() && (entry.version1 || column < indexed_);
  if (!may_restore) return true;
  const std::optional<RowV2> originals = RowV2::Parse(entry.originals);
  if (!originals) return false;
  size_t hint = column;
  std::string_view cell;
  const RowV2::Cell found = originals->Find(columns_[column].id, &hint, &cell);
  if (found != RowV2::Cell::kValue) return found != RowV2::Cell::kDamaged;
  // The sort key of a _bin collation lacks only the trailing spaces, and version 1 counts those.
  if (entry.version1 && columns_[column].type.collation->is_bin()) {
    return RestoreSpaces(cell, row, out);
  }
  out->Set(row, cell);
  return true;
}

bool IndexDecoder::RestoreSpaces(std::string_view count, size_t row, Column* out) {
  if (count.empty() || count.size() > 2) return false;  // No indexed value is longer.
  uint16_t spaces = 0;
  std::memcpy(&spaces, count.data(), count.size());
  if (spaces == 0) return true;
  const std::string_view text = out->get<std::string_view>(row);
  char* padded = context_->Allocate(text.size() + spaces);
  std::fill_n(std::ranges::copy(text, padded).out, spaces, ' ');
  out->Set(row, std::string_view(padded, text.size() + spaces));
  return true;
}

}  // namespace tikv::copr
