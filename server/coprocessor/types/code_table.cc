#include "server/coprocessor/types/code_table.h"

#include <zlib.h>

#include <algorithm>
#include <mutex>

#include "lib/base/bytes.h"
#include "lib/base/check.h"

namespace tikv::copr {

std::optional<uint32_t> Gb18030Ordinal(uint32_t code) {
  const uint32_t a = (code >> 24) - 0x81, b = (code >> 16 & 0xFF) - '0';
  const uint32_t c = (code >> 8 & 0xFF) - 0x81, d = (code & 0xFF) - '0';
  if (a >= 126 || b >= 10 || c >= 126 || d >= 10) return std::nullopt;
  return ((a * 10 + b) * 126 + c) * 10 + d;
}

uint32_t CodeTable::Gb18030Code(uint32_t ordinal) {
  return 0x81308130 + (ordinal / 12600 << 24 | ordinal / 1260 % 10 << 16 | ordinal / 10 % 126 << 8 |
                       ordinal % 10);
}

std::atomic<const CodeTable*> CodeTable::unpacked_[kCodeTableCount];

const CodeTable& CodeTable::Unpack(CodeTableId id) {
  static std::once_flag once[kCodeTableCount];
  const auto slot = static_cast<size_t>(id);
  std::call_once(once[slot], [&] { unpacked_[slot] = new CodeTable(PackedCodeTable(id)); });
  return *unpacked_[slot];
}

CodeTable::CodeTable(std::string_view packed) {
  const size_t run_count = GetLittle32(packed);
  const size_t value_bytes = GetLittle32(packed.substr(4));
  uLongf body_bytes = GetLittle32(packed.substr(8));
  packed.remove_prefix(12);
  std::string body(body_bytes, '\0');
  CHECK_EQ(uncompress(reinterpret_cast<Bytef*>(body.data()), &body_bytes,
                      reinterpret_cast<const Bytef*>(packed.data()), packed.size()),
           Z_OK);

  const char* value = body.data() + run_count;
  std::string_view gaps = std::string_view(body).substr(run_count + value_bytes);
  uint32_t first = 0;
  runs_.reserve(run_count);
  for (size_t i = 0; i < run_count; ++i) {
    first += GetVarint(&gaps).value();
    Run run = {0, first, static_cast<uint8_t>(body[i] & 31), static_cast<Step>(body[i] >> 5)};
    for (int n = 0; n < run.size; ++n)
      run.number = run.number << 8 | static_cast<uint8_t>(*value++);
    if (run.step == Step::kNextGb18030) run.number = Gb18030Ordinal(run.number).value();
    runs_.push_back(run);
  }
  CHECK(gaps.empty() && runs_.front().first == 0);

  constexpr uint32_t kPlane = 0x10000;
  run_at_.reserve(kPlane);
  for (size_t i = 0; run_at_.size() < kPlane; ++i) {
    run_at_.resize(i + 1 < run_count ? std::min(runs_[i + 1].first, kPlane) : kPlane, i);
  }
}

const CodeTable::Run& CodeTable::FindRun(uint32_t index) const {
  return *(std::ranges::upper_bound(runs_, index, {}, &Run::first) - 1);
}

}  // namespace tikv::copr
