#include "server/coprocessor/types/tables/packed_tables.h"

#include <array>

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
  // In the order of CodeTableId.
  constexpr std::array kFiles = {general_ci,         unicode_ci,    uca0900_ai_ci, gbk_chinese_ci,
                                 gb18030_chinese_ci, gbk_encode,    gbk_decode,    gb18030_encode,
                                 gb18030_decode,     unicode_upper, unicode_lower, gbk_upper,
                                 gbk_lower,          gb18030_upper, gb18030_lower};
  static_assert(kFiles.size() == kCodeTableCount);
  return kFiles[static_cast<size_t>(id)]();
}

}  // namespace tikv::copr
