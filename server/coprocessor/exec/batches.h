// The two kinds of Batch that executors make.
#pragma once

#include <memory>
#include <numeric>
#include <vector>

#include "server/coprocessor/exec/plan.h"

namespace tikv::copr {

inline void SelectAll(size_t rows, Batch* batch) {
  batch->size = rows;
  batch->selected.resize(rows);
  std::iota(batch->selected.begin(), batch->selected.end(), 0);
}

inline Schema SchemaOf(const std::vector<ScanColumn>& columns) {
  Schema schema;
  for (const ScanColumn& column : columns) schema.push_back(column.type);
  return schema;
}

// Records of a scan.  A column is decoded when it is first used, for the rows still selected.
class ScanBatch final : public Batch {
 public:
  ScanBatch(std::unique_ptr<RecordDecoder> decoder, const Schema& schema,
            const EvalContext* context)
      : decoder_(std::move(decoder)), context_(context) {
    for (const FieldType& type : schema) columns_.emplace_back(type.storage_type());
  }

  void Reset(std::span<const Record> records) {
    decoder_->Reset(records);
    decoded_.assign(columns_.size(), false);
    SelectAll(records.size(), this);
  }
  const Column& column(size_t index) override {
    if (!decoded_[index]) {
      columns_[index].Reserve(size);
      decoder_->Decode(index, selected, &columns_[index]);
      // After an error a decoder gives only NULLs, and the error may yet be forgotten.
      decoded_[index] = !context_->failed();
    }
    return columns_[index];
  }

 private:
  const std::unique_ptr<RecordDecoder> decoder_;
  const EvalContext* const context_;
  std::vector<Column> columns_;
  std::vector<bool> decoded_;
};

// Columns that their executor has computed and owns.
struct ComputedBatch final : Batch {
  const Column& column(size_t index) override { return *columns[index]; }

  std::vector<const Column*> columns;
};

}  // namespace tikv::copr
