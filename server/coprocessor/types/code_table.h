// CodeTable: maps code points to collation weights, encoded bytes or other code points.
#pragma once

#include <atomic>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "server/coprocessor/types/tables/packed_tables.h"

namespace tikv::copr {

// Up to 16 bytes, held as a big-endian number.
struct CodeValue {
  friend bool operator==(const CodeValue&, const CodeValue&) = default;
  void AppendTo(std::string* out) const {
    for (uint32_t i = size; i-- > 0;) out->push_back(static_cast<char>(number >> 8 * i));
  }

  __uint128_t number = 0;
  uint32_t size = 0;
};

// The position of a four-byte GB18030 code among all of them; nullopt if `code` is not one.
std::optional<uint32_t> Gb18030Ordinal(uint32_t code);

// Immutable and thread-safe.
class CodeTable {
 public:
  // Unpacks the table on first use, in a few milliseconds.  It then lives as long as the process.
  static const CodeTable& Get(CodeTableId id) {
    const CodeTable* table = unpacked_[static_cast<size_t>(id)].load(std::memory_order_acquire);
    return table != nullptr ? *table : Unpack(id);
  }

  // Empty if the index has no value.
  CodeValue operator[](uint32_t index) const {
    const Run& run = index < run_at_.size() ? runs_[run_at_[index]] : FindRun(index);
    const __uint128_t number = run.number + (run.step == Step::kSame ? 0 : index - run.first);
    return {run.step == Step::kNextGb18030 ? Gb18030Code(number) : number, run.size};
  }

 private:
  enum class Step : uint8_t { kSame, kNextNumber, kNextGb18030 };

  // Consecutive indexes whose values follow from the first one.
  struct Run {
    __uint128_t number;  // With kNextGb18030, the ordinal of the code.
    uint32_t first;
    uint8_t size;
    Step step;
  };

  explicit CodeTable(std::string_view packed);
  static const CodeTable& Unpack(CodeTableId id);
  static uint32_t Gb18030Code(uint32_t ordinal);
  const Run& FindRun(uint32_t index) const;

  static std::atomic<const CodeTable*> unpacked_[kCodeTableCount];

  std::vector<Run> runs_;
  std::vector<uint16_t> run_at_;  // For each index below 0x10000, its position in runs_.
};

}  // namespace tikv::copr
