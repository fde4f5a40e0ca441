#include "client/admin/typed_key.h"

#include "client/admin/printable.h"
#include "lib/base/bytes.h"
#include "lib/base/status.h"

namespace tikv::client {
namespace {

constexpr size_t kShownBytes = 200;

std::optional<std::string> Unescape(std::string_view text) {
  std::string bytes;
  for (size_t at = text.find('\\'); at != text.npos; at = text.find('\\')) {
    if (text.size() < at + 4 || text[at + 1] != 'x') return std::nullopt;
    const std::optional<std::string> byte = Unhex(text.substr(at + 2, 2));
    if (!byte) return std::nullopt;
    bytes.append(text.substr(0, at)).append(*byte);
    text.remove_prefix(at + 4);
  }
  return bytes.append(text);
}

}  // namespace

bool LooksPrinted(std::string_view text) {
  if (text.find('\\') == text.npos) return false;
  const std::optional<std::string> bytes = Unescape(text);
  return bytes && Printable(*bytes) == text;
}

absl::StatusOr<std::string> ApplyEscapes(std::string text, Escapes escapes) {
  if (escapes == Escapes::kUnstated && LooksPrinted(text)) {
    return InvalidArgument(
        R"("{}" is ambiguous: add --escaped if \xNN stands for a byte, as in tikv-ctl's output, or else --literal)",
        text.substr(0, kShownBytes));
  }
  if (escapes != Escapes::kDecoded) return text;
  if (std::optional<std::string> bytes = Unescape(text)) return *std::move(bytes);
  return InvalidArgument(
      R"(with --escaped, every backslash must begin \xNN; a backslash itself is \x5c)");
}

absl::StatusOr<std::string> ParseTypedKey(const std::string& text, bool hex) {
  if (hex) {
    if (std::optional<std::string> bytes = Unhex(text)) return *std::move(bytes);
    return InvalidArgument("\"{}\" is not hex", Printable(text.substr(0, kShownBytes)));
  }
  if (!LooksPrinted(text)) return text;
  return InvalidArgument(
      R"("{}" is ambiguous: use --hex, with {} if \xNN stands for a byte, or else with {})", text,
      Hex(Unescape(text).value_or("")), Hex(text));
}

}  // namespace tikv::client
