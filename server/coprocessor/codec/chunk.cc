#include "server/coprocessor/codec/chunk.h"

#include <algorithm>
#include <cstring>

#include "lib/base/bytes.h"
#include "lib/base/check.h"

namespace tikv::copr {
namespace {

void AppendChunkHeader(const Column& column, Rows rows, std::string* out) {
  const auto nulls = std::ranges::count_if(rows, [&](size_t row) { return column.null(row); });
  PutLittle32(out, rows.size());
  PutLittle32(out, nulls);
  if (nulls == 0) return;
  const size_t bitmap = out->size();
  out->resize(bitmap + (rows.size() + 7) / 8);
  for (size_t i = 0; i < rows.size(); ++i) {
    if (!column.null(rows[i])) (*out)[bitmap + i / 8] |= static_cast<char>(1 << i % 8);
  }
}

constexpr auto kStoreBits = [](const auto& value, char* at) {
  std::memcpy(at, &value, sizeof(value));
};

template <class T, class Write>
void AppendFixedWidth(const Column& column, Rows rows, size_t width, std::string* out,
                      Write write) {
  const size_t begin = out->size();
  out->resize(begin + rows.size() * width);
  char* at = out->data() + begin;
  for (const uint16_t row : rows) {
    if (!column.null(row)) write(column.get<T>(row), at);
    at += width;
  }
}

template <class T, class Append>
void AppendVariableWidth(const Column& column, Rows rows, std::string* out, Append append) {
  size_t offset_at = out->size();
  const size_t data = offset_at + (rows.size() + 1) * 8;
  out->resize(data);
  for (const uint16_t row : rows) {
    if (!column.null(row)) append(column.get<T>(row));
    offset_at += 8;
    kStoreBits(uint64_t{out->size() - data}, out->data() + offset_at);
  }
}

}  // namespace

void AppendChunkColumn(const Column& column, Rows rows, const FieldType& type, std::string* out) {
  CHECK(column.type() == type.storage_type());
  AppendChunkHeader(column, rows, out);
  const auto append_bytes = [out](auto value) { out->append(value.bytes()); };
  switch (column.type()) {
    case EvalType::kInt:
      if (!type.is_hybrid()) return AppendFixedWidth<int64_t>(column, rows, 8, out, kStoreBits);
      return AppendVariableWidth<int64_t>(column, rows, out, [&](int64_t value) {
        if (type.type != SqlType::kBit) PutLittle64(out, value);
        out->append(type.HybridText(value));
      });
    case EvalType::kReal:
      if (type.type != SqlType::kFloat)
        return AppendFixedWidth<double>(column, rows, 8, out, kStoreBits);
      return AppendFixedWidth<double>(column, rows, 4, out, [](double value, char* at) {
        kStoreBits(static_cast<float>(value), at);
      });
    case EvalType::kDecimal:
      return AppendFixedWidth<Decimal>(
          column, rows, Decimal::kChunkBytes, out,
          [](const Decimal& value, char* at) { value.WriteChunk(at); });
    case EvalType::kDateTime:
      return AppendFixedWidth<DateTime>(column, rows, 8, out, [](DateTime value, char* at) {
        kStoreBits(value.chunk_bits(), at);
      });
    case EvalType::kDuration:
      return AppendFixedWidth<SqlDuration>(column, rows, 8, out, kStoreBits);
    case EvalType::kString:
      return AppendVariableWidth<std::string_view>(
          column, rows, out, [out](std::string_view value) { out->append(value); });
    case EvalType::kJson:
      return AppendVariableWidth<Json>(column, rows, out, append_bytes);
    case EvalType::kVector:
      return AppendVariableWidth<FloatVector>(column, rows, out, append_bytes);
  }
}

}  // namespace tikv::copr
