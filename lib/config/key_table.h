// What a program does with each configuration key of the original, so that none is ignored in
// silence.
#pragma once

#include <absl/status/statusor.h>

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "lib/config/literal.h"

namespace tikv::config {

// One row of a program's table; make it with the four functions below.  All texts are literals.
struct KeyRule {
  enum class Kind { kWorks, kNoEffect, kUnsafe, kRenamed };
  Kind kind;
  // A dotted name.  Braces stand for several: "rocksdb.{lockcf,writecf}.block-size".  A rule for a
  // table ("server.labels") covers everything inside it.
  std::string_view keys;
  std::string_view text;
  // Values that describe what the program does anyway, and are taken without a word.  Strings are
  // written without quotes and match in any letter case: {"plaintext"}, {"false"}, {""}, {"[]"}.
  std::vector<std::string_view> honored;
};

// The key works; `description` goes to the reference page.
inline KeyRule Works(std::string_view keys, std::string_view description) {
  return {KeyRule::Kind::kWorks, keys, description, {}};
}
// Harmless tuning of a part that the program lacks: "KEY has no effect: `reason`".
inline KeyRule NoEffect(std::string_view keys, std::string_view reason,
                        std::vector<std::string_view> honored = {}) {
  return {KeyRule::Kind::kNoEffect, keys, reason, std::move(honored)};
}
// Any value but the `safe` ones promises what the program does not give, and is an error:
// "KEY = VALUE is not supported: `reason`".
inline KeyRule Unsafe(std::string_view keys, std::string_view reason,
                      std::vector<std::string_view> safe) {
  return {KeyRule::Kind::kUnsafe, keys, reason, std::move(safe)};
}
// An older spelling of `new_key`, which has a rule of its own.  If both are given, the new one
// wins.
inline KeyRule Renamed(std::string_view old_key, std::string_view new_key) {
  return {KeyRule::Kind::kRenamed, old_key, new_key, {}};
}

// Sentences about a file or a request that is usable, one per key.
struct Findings {
  std::vector<std::string> unknown;    // "f:3: unknown key log.levle; did you mean log.level?"
  std::vector<std::string> no_effect;  // "f:4: cdc.min-ts-interval has no effect: ..."
};

// One field of a configuration by its dotted name.
struct KeyInfo {
  std::string key;
  bool online = false;
  std::string value;  // As TOML spells it.
};

// A program's rules, by key.  Immutable, and so thread-safe.
class KeyTable {
 public:
  // REQUIRES: no key has two rules, and every new spelling has one.
  explicit KeyTable(std::vector<KeyRule> rules);

  // Null when the key has no rule of its own.
  const KeyRule* Find(std::string_view key) const;

  // Checks every key of `table` and moves older spellings to their new place.  `source` is the
  // file's name; it is empty for a request, where "_" may stand for "-".  InvalidArgument for an
  // unsafe value, and for a section that is not a table.
  absl::StatusOr<Findings> Review(std::string_view source, Table* table) const;

  // "unknown key KEY", with the key that was probably meant if there is one.
  std::string DescribeUnknown(std::string_view key) const;

  // The reference page's sections, in Markdown.  `fields` has the defaults.  Internal when a field
  // has no rule, or a key that works has no field.
  absl::StatusOr<std::string> Reference(const std::vector<KeyInfo>& fields) const;

 private:
  class Reviewer;

  bool IsSection(const std::string& path) const;
  std::string Suggest(std::string_view key) const;

  std::vector<KeyRule> rules_;
  std::map<std::string, size_t, std::less<>> by_key_;  // Indexes into rules_.
};

// "a.{b,c}" becomes "a.b" and "a.c".  Braces may follow each other but do not nest.
std::vector<std::string> ExpandBraces(std::string_view pattern);

}  // namespace tikv::config
