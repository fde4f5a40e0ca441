// The CRC-64 of each record, combined by XOR so that regions can be summed in any order.
#include "server/storage/raw/checksum.h"

#include "lib/base/bytes.h"
#include "lib/base/status.h"
#include "server/coprocessor/analyze/analyze.h"
#include "server/coprocessor/exec/plan.h"

namespace tikv::copr {
namespace {

// A restore gives tables new ids.  The rule puts the old prefix back, to compare with the backup.
class ChecksumHandler final : public Handler {
 public:
  explicit ChecksumHandler(tipb::ChecksumRewriteRule rule) : rule_(std::move(rule)) {}

  size_t NextBatchRows() override { return kMaxBatchRows; }

  void Consume(std::span<const Record> records) override {
    for (const Record& record : records) {
      if (!record.key.starts_with(rule_.new_prefix())) {
        failure_ = InvalidArgument("the key {} lacks the prefix {}", Hex(record.key),
                                   Hex(rule_.new_prefix()));
        return;
      }
      key_.assign(rule_.old_prefix()).append(record.key.substr(rule_.new_prefix().size()));
      digest_.Add(key_, record.value);
    }
  }

  bool done() const override { return !failure_.ok(); }

  absl::StatusOr<std::string> Finish(Duration) override {
    RETURN_IF_ERROR(failure_);
    tipb::ChecksumResponse response;
    response.set_checksum(digest_.crc64_xor);
    response.set_total_kvs(digest_.pairs);
    response.set_total_bytes(digest_.bytes);
    return response.SerializeAsString();
  }

 private:
  const tipb::ChecksumRewriteRule rule_;
  server::RawDigest digest_;
  std::string key_;
  absl::Status failure_;
};

}  // namespace

HandlerOr MakeChecksumHandler(std::string_view bytes, const HandlerOptions& options) {
  tipb::ChecksumRequest request;
  RETURN_IF_ERROR(ParsePlan(bytes, options.memory_limit, &request));
  for (int i = 0; i < request.unknown_fields().field_count(); ++i) {
    if (request.unknown_fields().field(i).number() == request.kAlgorithmFieldNumber) {
      return Unimplemented("the only checksum algorithm is Crc64_Xor");
    }
  }
  constexpr size_t kMaxPrefixBytes = 8 << 10;
  if (std::max(request.rule().old_prefix().size(), request.rule().new_prefix().size()) >
      kMaxPrefixBytes) {
    return InvalidArgument("a prefix of the rewrite rule is longer than {} bytes", kMaxPrefixBytes);
  }
  return std::make_unique<ChecksumHandler>(request.rule());
}

}  // namespace tikv::copr
