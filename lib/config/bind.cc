#include "lib/config/bind.h"

#include <concepts>
#include <utility>

#include "lib/base/status.h"
#include "lib/config/bind_value.h"

namespace tikv::config {

Binder::Binder(Table table, std::string source, bool online_only)
    : root_(std::move(table)), source_(std::move(source)), online_only_(online_only) {
  tables_.push_back(&root_);
}

std::string Binder::Path(std::string_view name) const {
  std::string path;
  for (const std::string& section : path_) path += section + ".";
  return path.append(name);
}

void Binder::Fail(std::string_view name, const Literal& literal, const std::string& why) {
  if (!status_.ok()) return;
  status_ = InvalidArgument("{}{} = {}: {}", Place(source_, literal.line), Path(name),
                            WriteToml(literal), why);
}

void Binder::OnField(std::string_view name, FieldRef field, const FieldOptions& options) {
  const Literal* literal = Find(tables_.back(), name);
  if (literal == nullptr) return;
  taken_.insert(literal);
  const std::string why = BindValue(*literal, field, options, {.quoted_numbers = source_.empty()});
  if (!why.empty()) return Fail(name, *literal, why);
  if (online_only_ && !options.online && fixed_.ok()) {
    fixed_ = InvalidArgument("{} = {}: cannot be changed while the program runs", Path(name),
                             WriteToml(*literal));
  }
}

bool Binder::Enter(std::string_view name) {
  Literal* literal = Find(tables_.back(), name);
  if (literal == nullptr) return false;
  taken_.insert(literal);
  Table* table = std::get_if<Table>(&literal->value);
  if (table == nullptr) {
    Fail(name, *literal, "expected a table");
    return false;
  }
  sections_.insert(literal);
  tables_.push_back(table);
  path_.emplace_back(name);
  return true;
}

void Binder::Leave() {
  tables_.pop_back();
  path_.pop_back();
}

std::vector<std::string> Binder::UnknownKeys() const {
  std::vector<std::string> keys;
  Unknown(root_, "", &keys);
  return keys;
}

void Binder::Unknown(const Table& table, const std::string& path,
                     std::vector<std::string>* out) const {
  for (const auto& [name, literal] : table) {
    if (!taken_.contains(&literal)) {
      out->push_back(fmt::format("{}unknown key {}{}", Place(source_, literal.line), path, name));
    } else if (sections_.contains(&literal)) {
      Unknown(std::get<Table>(literal.value), path + name + ".", out);
    }
  }
}

namespace {

struct Show {
  DurationStyle durations;
  const FieldOptions& field;

  Literal operator()(const bool* v) { return {*v}; }
  template <std::integral T>
  Literal operator()(const T* v) {
    // Beyond int64 only as an approximation; no key of ours goes there.
    if (!std::in_range<int64_t>(*v)) return {static_cast<double>(*v)};
    return {static_cast<int64_t>(*v)};
  }
  Literal operator()(const double* v) { return {*v}; }
  Literal operator()(const std::string* v) {
    if (field.or_bool && (*v == "true" || *v == "false")) return {*v == "true"};
    return {*v};
  }
  Literal operator()(const Size* v) { return {FormatSize(*v)}; }
  Literal operator()(const Duration* v) { return {FormatDuration(*v, durations)}; }
  Literal operator()(const std::vector<std::string>* v) {
    List list;
    for (const std::string& item : *v) list.push_back({item});
    return {std::move(list)};
  }
  Literal operator()(const std::map<std::string, std::string>* v) {
    Table table;
    for (const auto& [name, text] : *v) table.emplace_back(name, Literal{text});
    return {std::move(table)};
  }
};

}  // namespace

void Dumper::OnField(std::string_view name, FieldRef field, const FieldOptions& options) {
  if (options.hidden) return;
  tables_.back().emplace_back(name, std::visit(Show{durations_, options}, field));
}

bool Dumper::Enter(std::string_view name) {
  tables_.emplace_back();
  names_.emplace_back(name);
  return true;
}

void Dumper::Leave() {
  Table inner = std::move(tables_.back());
  tables_.pop_back();
  tables_.back().emplace_back(std::move(names_.back()), Literal{std::move(inner)});
  names_.pop_back();
}

void Lister::OnField(std::string_view name, FieldRef field, const FieldOptions& options) {
  const Literal value = std::visit(Show{durations_, options}, field);
  entries.push_back({prefix_ + std::string(name), options.online, WriteToml(value)});
}

bool Lister::Enter(std::string_view name) {
  prefix_.append(name).append(".");
  return true;
}

void Lister::Leave() {
  prefix_.pop_back();
  const size_t dot = prefix_.rfind('.');
  prefix_.resize(dot == std::string::npos ? 0 : dot + 1);
}

}  // namespace tikv::config
