#include "lib/config/config.h"

#include <fmt/format.h>

#include "lib/config/bind.h"
#include "lib/config/literal.h"
#include "lib/config/needs_restart.h"
#include "lib/config/toml_edit.h"

namespace tikv::config {
namespace {

absl::Status FirstOf(const std::vector<std::string>& warnings) {
  return warnings.empty() ? absl::OkStatus() : InvalidArgument("{}", warnings.front());
}

absl::StatusOr<Table> Nested(std::string_view json) {
  ASSIGN_OR_RETURN(Table flat, ParseJson(json));
  Table nested;
  for (auto& [key, literal] : flat) RETURN_IF_ERROR(InsertDotted(key, std::move(literal), &nested));
  return nested;
}

// The scalars of `now` that `named` has too, as edits.
void Collect(const Table& named, Table* now, const std::string& path, std::vector<TomlEdit>* out) {
  for (const auto& [name, literal] : named) {
    Literal* value = Find(now, name);
    if (value == nullptr) continue;
    Table* inner = std::get_if<Table>(&value->value);
    const Table* names = std::get_if<Table>(&literal.value);
    if (inner == nullptr) {
      out->emplace_back(path + name, WriteToml(*value));
    } else if (names != nullptr) {
      Collect(*names, inner, path + name + ".", out);
    }
  }
}

// Stores `table` into the fields.  With its `keys` it is they that tell what is unknown.
absl::StatusOr<Findings> BindAll(Table table, std::string_view source, bool online_only,
                                 const AnyConfig& config, absl::Status* fixed) {
  Findings findings;
  if (config.keys != nullptr) {
    ASSIGN_OR_RETURN(findings, config.keys->Review(source, &table));
  }
  Binder binder(std::move(table), std::string(source), online_only);
  config.visit(&binder);
  RETURN_IF_ERROR(binder.status());
  if (config.keys == nullptr) findings.unknown = binder.UnknownKeys();
  if (fixed != nullptr) *fixed = binder.fixed();
  return findings;
}

Table Dump(DurationStyle durations, const AnyConfig& config) {
  Dumper dumper(durations);
  config.visit(&dumper);
  return std::move(dumper).Take();
}

}  // namespace

namespace internal {

absl::StatusOr<std::vector<std::string>> Load(std::string_view text, std::string_view name,
                                              bool strict, const AnyConfig& config) {
  ASSIGN_OR_RETURN(Table table, ParseToml(text, name));
  ASSIGN_OR_RETURN(Findings findings,
                   BindAll(std::move(table), name, /*online_only=*/false, config, nullptr));
  std::vector<std::string> warnings = std::move(findings.unknown);
  if (strict && !warnings.empty()) return InvalidArgument("{}", fmt::join(warnings, "\n"));
  warnings.insert(warnings.end(), findings.no_effect.begin(), findings.no_effect.end());
  return warnings;
}

absl::StatusOr<std::vector<std::string>> Change(std::string_view json, bool online_only,
                                                const AnyConfig& config) {
  ASSIGN_OR_RETURN(Table nested, Nested(json));
  absl::Status fixed;
  ASSIGN_OR_RETURN(Findings findings, BindAll(std::move(nested), "", online_only, config, &fixed));
  // What is wrong in itself comes first: who reads of a restart would restart for nothing.
  RETURN_IF_ERROR(FirstOf(findings.unknown));
  if (fixed.ok()) return std::move(findings.no_effect);
  findings.no_effect.emplace(findings.no_effect.begin(), Message(fixed));
  return MarkNeedsRestart(InvalidArgument("{}", fmt::join(findings.no_effect, "; ")));
}

}  // namespace internal

absl::StatusOr<std::string> PutIntoToml(std::string_view text, std::string_view json,
                                        const AnyConfig& config, DurationStyle durations) {
  ASSIGN_OR_RETURN(Table named, Nested(json));
  if (config.keys != nullptr)
    RETURN_IF_ERROR(config.keys->Review("", &named).status());  // Today's spellings.
  Table now = Dump(durations, config);
  std::vector<TomlEdit> edits;
  Collect(named, &now, "", &edits);
  return EditToml(text, edits);
}

std::string ToToml(const AnyConfig& config, DurationStyle durations) {
  return WriteToml(Dump(durations, config));
}

std::string ToJson(const AnyConfig& config, DurationStyle durations) {
  return WriteJson(Dump(durations, config));
}

std::vector<KeyInfo> ListKeys(const AnyConfig& config, DurationStyle durations) {
  Lister lister(durations);
  config.visit(&lister);
  return std::move(lister.entries);
}

}  // namespace tikv::config
