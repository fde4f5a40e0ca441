#include "lib/config/key_table.h"

#include <algorithm>
#include <numeric>

#include "lib/base/check.h"
#include "lib/base/status.h"

namespace tikv::config {
namespace {

using Kind = KeyRule::Kind;

// Keys come from anybody, and comparing one with the whole table takes about a millisecond.
constexpr size_t kMaxSuggestedLength = 128;
constexpr size_t kMaxSuggestions = 32;

std::string WithDashes(std::string key) {
  std::replace(key.begin(), key.end(), '_', '-');
  return key;
}

std::string_view LastName(std::string_view key) { return key.substr(key.rfind('.') + 1); }

// Levenshtein's distance.
size_t EditDistance(std::string_view a, std::string_view b) {
  std::vector<size_t> row(b.size() + 1);
  std::iota(row.begin(), row.end(), size_t{0});
  for (const char c : a) {
    size_t diagonal = row[0]++;
    for (size_t j = 1; j <= b.size(); ++j) {
      const size_t replace = diagonal + (c == b[j - 1] ? 0 : 1);
      diagonal = row[j];
      row[j] = std::min({replace, row[j] + 1, row[j - 1] + 1});
    }
  }
  return row.back();
}

bool IsHonored(const KeyRule& rule, const Literal& literal) {
  const auto* text = std::get_if<std::string>(&literal.value);
  const std::string value = Lowercase(text != nullptr ? *text : WriteToml(literal));
  return std::any_of(rule.honored.begin(), rule.honored.end(),
                     [&](std::string_view honored) { return Lowercase(honored) == value; });
}

}  // namespace

// One pass over a file or a request.
class KeyTable::Reviewer {
 public:
  Reviewer(const KeyTable* keys, std::string_view source) : keys_(keys), source_(source) {}

  absl::StatusOr<Findings> Run(Table* root) && {
    RETURN_IF_ERROR(ReviewSection("", root));
    for (auto& [old_key, literal] : renamed_) {
      const std::string new_key(keys_->Find(old_key)->text);
      const std::string place = Place(source_, literal.line);
      if (InsertDotted(new_key, literal, root).ok()) {
        RETURN_IF_ERROR(ReviewValue(new_key, *keys_->Find(new_key), literal));
      } else {
        findings_.no_effect.push_back(
            fmt::format("{}{} has no effect: {} is set too", place, old_key, new_key));
      }
    }
    return std::move(findings_);
  }

 private:
  // Takes the members with older spellings out of `section`.
  absl::Status ReviewSection(const std::string& prefix, Table* section) {
    if (source_.empty()) RETURN_IF_ERROR(UseDashes(prefix, section));
    Table kept;
    for (Member& member : *section) {
      // The name "a.b" in quotes is not b in section a.
      const bool dotted = member.name.find('.') != std::string::npos;
      const std::string key = prefix + (dotted ? '"' + member.name + '"' : member.name);
      const KeyRule* rule = keys_->Find(key);
      if (rule != nullptr && rule->kind == Kind::kRenamed) {
        renamed_.emplace_back(key, std::move(member.literal));
        continue;
      }
      RETURN_IF_ERROR(rule != nullptr ? ReviewValue(key, *rule, member.literal)
                                      : ReviewWithoutRule(key, &member.literal));
      kept.push_back(std::move(member));
    }
    *section = std::move(kept);
    return absl::OkStatus();
  }

  static absl::Status UseDashes(const std::string& prefix, Table* section) {
    for (Member& member : *section) {
      std::string name = WithDashes(member.name);
      if (name == member.name) continue;
      if (config::Find(section, name) != nullptr) {
        return InvalidArgument("{}{} is given twice", prefix, name);
      }
      member.name = std::move(name);
    }
    return absl::OkStatus();
  }

  absl::Status ReviewWithoutRule(const std::string& key, Literal* literal) {
    Table* inner = std::get_if<Table>(&literal->value);
    const bool section = keys_->IsSection(key);
    if (inner != nullptr && (section || !inner->empty())) return ReviewSection(key + ".", inner);
    const std::string place = Place(source_, literal->line);
    if (section) {
      return InvalidArgument("{}{} = {}: expected a table", place, key, WriteToml(*literal));
    }
    findings_.unknown.push_back(place + (findings_.unknown.size() < kMaxSuggestions
                                             ? keys_->DescribeUnknown(key)
                                             : "unknown key " + key));
    return absl::OkStatus();
  }

  absl::Status ReviewValue(const std::string& key, const KeyRule& rule, const Literal& literal) {
    if (rule.kind == Kind::kWorks || IsHonored(rule, literal)) return absl::OkStatus();
    // A section's header with nothing below it sets nothing.
    const Table* inner = std::get_if<Table>(&literal.value);
    if (inner != nullptr && inner->empty()) return absl::OkStatus();
    const std::string place = Place(source_, literal.line);
    if (rule.kind == Kind::kUnsafe) {
      return InvalidArgument("{}{} = {} is not supported: {}", place, key, WriteToml(literal),
                             rule.text);
    }
    findings_.no_effect.push_back(fmt::format("{}{} has no effect: {}", place, key, rule.text));
    return absl::OkStatus();
  }

  const KeyTable* const keys_;
  const std::string_view source_;
  std::vector<std::pair<std::string, Literal>> renamed_;
  Findings findings_;
};

std::vector<std::string> ExpandBraces(std::string_view pattern) {
  const size_t open = pattern.find('{');
  if (open == std::string_view::npos) return {std::string(pattern)};
  const size_t close = pattern.find('}', open);
  CHECK(close != std::string_view::npos) << pattern;
  const std::vector<std::string> tails = ExpandBraces(pattern.substr(close + 1));
  std::vector<std::string> keys;
  for (size_t begin = open + 1; begin <= close;) {
    const size_t end = std::min(pattern.find(',', begin), close);
    for (const std::string& tail : tails) {
      keys.push_back(
          fmt::format("{}{}{}", pattern.substr(0, open), pattern.substr(begin, end - begin), tail));
    }
    begin = end + 1;
  }
  return keys;
}

KeyTable::KeyTable(std::vector<KeyRule> rules) : rules_(std::move(rules)) {
  for (size_t i = 0; i < rules_.size(); ++i) {
    for (const std::string& key : ExpandBraces(rules_[i].keys)) {
      const bool is_new = by_key_.emplace(key, i).second;
      CHECK(is_new) << key << " has two rules";
    }
  }
  for (const KeyRule& rule : rules_) {
    if (rule.kind != Kind::kRenamed) continue;
    const KeyRule* target = Find(rule.text);
    CHECK(target != nullptr && target->kind != Kind::kRenamed) << rule.text << " has no rule";
  }
}

const KeyRule* KeyTable::Find(std::string_view key) const {
  const auto it = by_key_.find(key);
  return it == by_key_.end() ? nullptr : &rules_[it->second];
}

bool KeyTable::IsSection(const std::string& path) const {
  const auto it = by_key_.lower_bound(path + ".");
  return it != by_key_.end() && it->first.starts_with(path + ".");
}

absl::StatusOr<Findings> KeyTable::Review(std::string_view source, Table* table) const {
  return Reviewer(this, source).Run(table);
}

std::string KeyTable::DescribeUnknown(std::string_view key) const {
  const std::string meant = Suggest(key);
  if (meant.empty()) return fmt::format("unknown key {}", key);
  return fmt::format("unknown key {}; did you mean {}?", key, meant);
}

// The nearest key among those that are a few letters away, or have the same name in another
// section.
std::string KeyTable::Suggest(std::string_view key) const {
  if (key.size() > kMaxSuggestedLength) return {};
  const std::string given = WithDashes(Lowercase(key));
  const size_t few = std::clamp<size_t>(LastName(given).size() / 3, 2, 6);
  std::string best;
  size_t best_cost = SIZE_MAX;
  for (const auto& [known, index] : by_key_) {
    const KeyRule& rule = rules_[index];
    const size_t distance = EditDistance(given, known);
    if (distance > few && LastName(given) != LastName(known)) continue;
    const size_t cost = 2 * distance + (rule.kind == Kind::kWorks ? 0 : 1);
    if (cost >= best_cost) continue;
    best = rule.kind == Kind::kRenamed ? std::string(rule.text) : known;
    best_cost = cost;
  }
  return best;
}

}  // namespace tikv::config
