#include "server/coprocessor/types/charset.h"

#include "server/coprocessor/types/code_table.h"
#include "server/coprocessor/types/utf8.h"

namespace tikv::copr {
namespace {

bool IsChineseCharset(Charset charset) {
  return charset == Charset::kGbk || charset == Charset::kGb18030;
}

// For the character sets that are stored as they are encoded.
std::string_view FirstForeignCharacter(Charset charset, std::string_view text) {
  if (charset == Charset::kBinary || charset == Charset::kLatin1 || utf8::IsAscii(text)) return {};
  while (!text.empty()) {
    const utf8::Character character = utf8::Decode(text);
    if (charset == Charset::kAscii && character.code >= 0x80) return utf8::TakeUnchecked(&text);
    if (!character.valid()) return text.substr(0, 1);
    text.remove_prefix(character.size);
  }
  return {};
}

// Removes the first GBK or GB18030 code and returns its index in the decoding table.
std::optional<uint32_t> TakeChineseCode(Charset charset, std::string_view* bytes) {
  const bool four_bytes =
      charset == Charset::kGb18030 && bytes->size() > 1 && (*bytes)[1] >= '0' && (*bytes)[1] <= '9';
  const size_t size = static_cast<uint8_t>(bytes->front()) < 0x80 ? 1 : four_bytes ? 4 : 2;
  if (size > bytes->size()) return std::nullopt;
  uint32_t code = 0;
  for (const char byte : bytes->substr(0, size)) code = code << 8 | static_cast<uint8_t>(byte);
  bytes->remove_prefix(size);
  if (size < 4) return code;
  const std::optional<uint32_t> ordinal = Gb18030Ordinal(code);
  return ordinal ? std::optional(0x10000 + *ordinal) : std::nullopt;
}

CodeTableId CaseTableId(Charset charset, LetterCase to) {
  using Id = CodeTableId;
  const bool upper = to == LetterCase::kUpper;
  if (charset == Charset::kGbk) return upper ? Id::kGbkUpper : Id::kGbkLower;
  if (charset == Charset::kGb18030) return upper ? Id::kGb18030Upper : Id::kGb18030Lower;
  return upper ? Id::kUnicodeUpper : Id::kUnicodeLower;
}

}  // namespace

std::string_view CharsetName(Charset charset) {
  constexpr std::string_view kNames[] = {"binary",  "ascii", "latin1", "utf8",
                                         "utf8mb4", "gbk",   "gb18030"};
  return kNames[static_cast<size_t>(charset)];
}

std::string_view EncodeCharset(Charset charset, std::string_view text, std::string* out) {
  if (!IsChineseCharset(charset)) {
    out->append(text);
    return FirstForeignCharacter(charset, text);
  }
  const CodeTable& codes = CodeTable::Get(charset == Charset::kGbk ? CodeTableId::kGbkEncode
                                                                   : CodeTableId::kGb18030Encode);
  while (!text.empty()) {
    const std::string_view bytes = utf8::TakeUnchecked(&text);
    const utf8::Character character = utf8::Decode(bytes);
    const CodeValue code = codes[character.code];
    // TiDB takes a final byte that cannot start a character for U+FFFD, which GB18030 has.
    const auto lead = static_cast<uint8_t>(bytes[0]);
    const bool stray = bytes.size() == 1 && (lead < 0xC2 || lead > 0xF4);
    if (code.size == 0 || !(character.valid() || stray)) return bytes;
    code.AppendTo(out);
  }
  return {};
}

bool DecodeCharset(Charset charset, std::string_view bytes, std::string* out) {
  if (!IsChineseCharset(charset)) {
    out->append(bytes);
    return FirstForeignCharacter(charset, bytes).empty();
  }
  const CodeTable& characters = CodeTable::Get(
      charset == Charset::kGbk ? CodeTableId::kGbkDecode : CodeTableId::kGb18030Decode);
  while (!bytes.empty()) {
    const std::optional<uint32_t> index = TakeChineseCode(charset, &bytes);
    const CodeValue character = index ? characters[*index] : CodeValue{};
    if (character.size == 0) return false;
    utf8::Append(character.number, out);
  }
  return true;
}

void ChangeCase(Charset charset, LetterCase to, std::string_view text, std::string* out) {
  const CodeTable& cases = CodeTable::Get(CaseTableId(charset, to));
  while (!text.empty()) utf8::Append(cases[utf8::Take(&text).code].number, out);
}

}  // namespace tikv::copr
