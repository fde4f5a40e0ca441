// The reference page of a KeyTable.
#include <fmt/format.h>

#include <set>

#include "lib/base/status.h"
#include "lib/config/key_table.h"

namespace tikv::config {
namespace {

using FieldsByKey = std::map<std::string, const KeyInfo*>;

// Spaces after the commas let a long list of names wrap.
std::string KeysCell(const KeyRule& rule) {
  std::string cell = "`";
  for (const char c : rule.keys) cell += c == ',' ? std::string(", ") : std::string(1, c);
  return cell + "`";
}

std::string ValuesCell(const std::vector<std::string_view>& values) {
  std::string cell;
  for (const std::string_view value : values) {
    cell += fmt::format("{}`{}`", cell.empty() ? "" : ", ", value.empty() ? "\"\"" : value);
  }
  return cell;
}

absl::StatusOr<std::string> WorkingRow(const KeyRule& rule, const FieldsByKey& fields) {
  std::vector<std::string_view> defaults;
  bool online = true;
  for (const std::string& key : ExpandBraces(rule.keys)) {
    const auto field = fields.find(key);
    if (field == fields.end()) return Internal("{} is said to work, but nothing reads it", key);
    defaults.push_back(field->second->value);
    online = online && field->second->online;
  }
  if (std::set(defaults.begin(), defaults.end()).size() == 1) defaults.resize(1);
  return fmt::format("| {} | {} | {} | {} |\n", KeysCell(rule), ValuesCell(defaults),
                     online ? "yes" : "", rule.text);
}

// Nothing when there are no rows.
std::string PageSection(std::string_view head, const std::string& rows) {
  return rows.empty() ? "" : fmt::format("\n{}{}", head, rows);
}

}  // namespace

absl::StatusOr<std::string> KeyTable::Reference(const std::vector<KeyInfo>& fields) const {
  FieldsByKey by_key;
  for (const KeyInfo& field : fields) {
    if (Find(field.key) == nullptr) return Internal("{} has no rule", field.key);
    by_key[field.key] = &field;
  }
  std::string working, unsafe, renamed, no_effect;
  for (const KeyRule& rule : rules_) {
    if (rule.kind == KeyRule::Kind::kWorks) {
      ASSIGN_OR_RETURN(const std::string row, WorkingRow(rule, by_key));
      working += row;
    } else if (rule.kind == KeyRule::Kind::kRenamed) {
      renamed += fmt::format("| {} | `{}` |\n", KeysCell(rule), rule.text);
    } else {
      (rule.kind == KeyRule::Kind::kUnsafe ? unsafe : no_effect) +=
          fmt::format("| {} | {} | {} |\n", KeysCell(rule), ValuesCell(rule.honored), rule.text);
    }
  }
  return PageSection(
             "## Supported keys\n\n| key | default | online | description |\n|---|---|---|---|\n",
             working) +
         PageSection(
             "## Refused settings\n\nAny other value stops the server from starting, and fails as "
             "an online change.\n\n| key | allowed values | why |\n|---|---|---|\n",
             unsafe) +
         PageSection("## Older spellings\n\n| key | is read as |\n|---|---|\n", renamed) +
         PageSection(
             "## Keys without effect\n\nEach is accepted with a warning, unless its value "
             "describes what the server does anyway.\n\n| key | no warning for | why |\n"
             "|---|---|---|\n",
             no_effect);
}

}  // namespace tikv::config
