// ResultWriter: the last executor of a query, which encodes its rows for the reply.
#pragma once

#include <vector>

#include "server/coprocessor/exec/batch_executor.h"

namespace tikv::copr {

// Appends one chunk per batch, and fails the request if they exceed its limit.
class ResultWriter final : public BatchExecutor {
 public:
  // `columns` are the positions in `input` to send.  `chunks` must outlive the writer.
  static absl::StatusOr<std::unique_ptr<ResultWriter>> Make(
      const Schema& input, const google::protobuf::RepeatedField<uint32_t>& columns,
      tipb::EncodeType encoding, size_t max_bytes, EvalContext* context,
      Repeated<tipb::Chunk>* chunks);

  void Push(Batch& batch) override;
  uint64_t rows() const { return rows_; }
  size_t bytes() const { return bytes_; }

 private:
  using BatchExecutor::BatchExecutor;

  std::vector<uint32_t> columns_;
  tipb::EncodeType encoding_ = tipb::TypeDefault;
  Repeated<tipb::Chunk>* chunks_ = nullptr;
  uint64_t rows_ = 0;
  size_t bytes_ = 0;
  size_t max_bytes_ = 0;
};

}  // namespace tikv::copr
