#include "server/coprocessor/exec/result_writer.h"

#include "lib/base/status.h"
#include "server/coprocessor/codec/chunk.h"

namespace tikv::copr {
namespace {

// About what a column adds to a reply.  It is known before encoding, because one long literal or
// ENUM member may be sent for every row.
size_t EncodedSize(const Column& column, Rows rows, const FieldType& type) {
  return VisitType(column.type(), [&]<class T>(T) {
    size_t bytes = rows.size() * std::max(sizeof(T), sizeof(int64_t));
    for (const uint16_t row : rows) {
      if (column.null(row)) continue;
      if constexpr (std::is_same_v<T, std::string_view>) {
        bytes += column.get<T>(row).size();
      } else if constexpr (requires(T value) { value.bytes(); }) {
        bytes += column.get<T>(row).bytes().size();
      } else if constexpr (std::is_same_v<T, int64_t>) {
        if (type.is_hybrid()) bytes += type.HybridText(column.get<T>(row)).size();
      }
    }
    return bytes;
  });
}

}  // namespace

absl::StatusOr<std::unique_ptr<ResultWriter>> ResultWriter::Make(
    const Schema& input, const google::protobuf::RepeatedField<uint32_t>& columns,
    tipb::EncodeType encoding, size_t max_bytes, EvalContext* context,
    Repeated<tipb::Chunk>* chunks) {
  RETURN_IF_ERROR(CheckListSize(columns.size()));
  for (const uint32_t column : columns) {
    if (column >= input.size())
      return InvalidArgument("output column {} of {}", column, input.size());
  }
  std::unique_ptr<ResultWriter> writer(new ResultWriter(context, input));
  writer->columns_.assign(columns.begin(), columns.end());
  writer->encoding_ = encoding;
  writer->max_bytes_ = max_bytes;
  writer->chunks_ = chunks;
  return writer;
}

void ResultWriter::Push(Batch& batch) {
  const Rows rows = batch.selected;
  std::vector<const Column*> values;
  size_t size = 0;
  for (const uint32_t column : columns_) {
    values.push_back(&batch.column(column));
    size += EncodedSize(*values.back(), rows, schema()[column]);
    if (bytes_ + size > max_bytes_) context().FailForMemory("result", max_bytes_);
    if (context().failed()) return;
  }
  std::string* out = chunks_->Add()->mutable_rows_data();
  out->reserve(size);
  if (encoding_ == tipb::TypeChunk) {
    for (size_t i = 0; i < values.size(); ++i)
      AppendChunkColumn(*values[i], rows, schema()[columns_[i]], out);
  } else {
    for (const uint16_t row : rows) {
      for (size_t i = 0; i < values.size(); ++i) {
        AppendDatum(*values[i], row, schema()[columns_[i]], context().session().zone, out);
      }
    }
  }
  constexpr size_t kBytesPerChunk = 96;
  rows_ += rows.size();
  bytes_ += kBytesPerChunk + out->capacity();
}

}  // namespace tikv::copr
