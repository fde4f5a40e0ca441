// The data files of this folder, linked into the program.  README.md describes them.
#pragma once

#include <cstdint>
#include <string_view>

namespace tikv::copr {

// One per file.
enum class CodeTableId : uint8_t {
  kGeneralCi,
  kUnicodeCi,
  kUca0900AiCi,
  kGbkChineseCi,
  kGb18030ChineseCi,
  kGbkEncode,
  kGbkDecode,
  kGb18030Encode,
  kGb18030Decode,
  kUnicodeUpper,
  kUnicodeLower,
  kGbkUpper,
  kGbkLower,
  kGb18030Upper,
  kGb18030Lower,
};
inline constexpr size_t kCodeTableCount = static_cast<size_t>(CodeTableId::kGb18030Lower) + 1;

// The contents of the file.
std::string_view PackedCodeTable(CodeTableId id);

}  // namespace tikv::copr
