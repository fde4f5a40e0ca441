#include "lib/config/literal.h"

#include "lib/base/status.h"

namespace tikv::config {
namespace {

constexpr int kMaxSections = 8;  // Around one key; keys come from anybody.

}  // namespace

absl::Status InsertDotted(std::string_view key, Literal literal, Table* table) {
  std::string_view rest = key;
  for (int depth = 0; depth <= kMaxSections; ++depth) {
    const size_t dot = rest.find('.');
    const std::string_view head = rest.substr(0, dot);
    Literal* present = Find(table, head);
    if (dot == std::string_view::npos) {
      if (present != nullptr) return InvalidArgument("{} is given twice", key);
      table->emplace_back(head, std::move(literal));
      return absl::OkStatus();
    }
    if (present == nullptr) present = &table->emplace_back(head, Literal{Table{}}).literal;
    table = std::get_if<Table>(&present->value);
    if (table == nullptr) return InvalidArgument("{} is given twice", head);
    rest.remove_prefix(dot + 1);
  }
  return InvalidArgument("too many dots in a key");
}

std::string Place(std::string_view source, int line) {
  if (source.empty()) return {};
  return line > 0 ? fmt::format("{}:{}: ", source, line) : fmt::format("{}: ", source);
}

std::string Lowercase(std::string_view text) {
  std::string lower(text);
  for (char& c : lower) c = static_cast<char>(c >= 'A' && c <= 'Z' ? c + ('a' - 'A') : c);
  return lower;
}

}  // namespace tikv::config
