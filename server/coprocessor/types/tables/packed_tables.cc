#include "server/coprocessor/types/tables/packed_tables.h"

// The assembler copies the file, which is much faster than compiling it as an array.
#define TIKV_PACKED_TABLE(name)                                     \
  asm(".pushsection .rodata\n"                                      \
      ".global tikv_" #name "_begin, tikv_" #name                   \
      "_end\n"                                                      \
      "tikv_" #name "_begin: .incbin \"" TIKV_TABLES_DIR "/" #name  \
      ".bin\"\n"                                                    \
      "tikv_" #name                                                 \
      "_end:\n"                                                     \
      ".popsection");                                               \
  extern "C" const char tikv_##name##_begin[], tikv_##name##_end[]; \
  static std::string_view name() { return {tikv_##name##_begin, tikv_##name##_end}; }

namespace tikv::copr {

TIKV_PACKED_TABLE(general_ci)
TIKV_PACKED_TABLE(unicode_ci)
TIKV_PACKED_TABLE(uca0900_ai_ci)
TIKV_PACKED_TABLE(gbk_chinese_ci)
TIKV_PACKED_TABLE(gb18030_chinese_ci)
TIKV_PACKED_TABLE(gbk_encode)
TIKV_PACKED_TABLE(gbk_decode)
TIKV_PACKED_TABLE(gb18030_encode)
TIKV_PACKED_TABLE(gb18030_decode)
TIKV_PACKED_TABLE(unicode_upper)
TIKV_PACKED_TABLE(unicode_lower)
TIKV_PACKED_TABLE(gbk_upper)
TIKV_PACKED_TABLE(gbk_lower)
TIKV_PACKED_TABLE(gb18030_upper)
TIKV_PACKED_TABLE(gb18030_lower)

std::string_view PackedCodeTable(CodeTableId id) {
  switch (id) {
    case CodeTableId::kGeneralCi:
      return general_ci();
    case CodeTableId::kUnicodeCi:
      return unicode_ci();
    case CodeTableId::kUca0900AiCi:
      return uca0900_ai_ci();
    case CodeTableId::kGbkChineseCi:
      return gbk_chinese_ci();
    case CodeTableId::kGb18030ChineseCi:
      return gb18030_chinese_ci();
    case CodeTableId::kGbkEncode:
      return gbk_encode();
    case CodeTableId::kGbkDecode:
      return gbk_decode();
    case CodeTableId::kGb18030Encode:
      return gb18030_encode();
    case CodeTableId::kGb18030Decode:
      return gb18030_decode();
    case CodeTableId::kUnicodeUpper:
      return unicode_upper();
    case CodeTableId::kUnicodeLower:
      return unicode_lower();
    case CodeTableId::kGbkUpper:
      return gbk_upper();
    case CodeTableId::kGbkLower:
      return gbk_lower();
    case CodeTableId::kGb18030Upper:
      return gb18030_upper();
    case CodeTableId::kGb18030Lower:
      break;
  }
  return gb18030_lower();
}

}  // namespace tikv::copr
