#include "e2e/sim/plan/text.h"

#include <ranges>
#include <utility>
#include <vector>

#include "e2e/sim/plan/names.h"
#include "e2e/sim/plan/validate.h"
#include "e2e/sim/plan/yaml.h"
#include "lib/base/status.h"
#include "lib/config/bind.h"

namespace tikv::sim {
namespace {

using config::Literal;
using config::Table;

template <class T>
Table Dump(T value) {  // Visit is not const.
  config::Dumper dumper({});
  value.Visit(dumper);
  return std::move(dumper).Take();
}

template <class T>
std::string LineOf(const T& value) {
  const Table defaults = Dump(T());
  const Table all = Dump(value);
  Table shown;
  for (const auto& [member, usual] : std::views::zip(all, defaults)) {
    if (member.name == "what" || WriteYamlLine(member.literal) != WriteYamlLine(usual.literal))
      shown.push_back(member);
  }
  return "  - " + WriteYamlLine({std::move(shown)}) + "\n";
}

template <class T>
absl::Status Bind(Table table, const std::string& source, T* value) {
  config::Binder binder(std::move(table), source, /*online_only=*/false);
  value->Visit(binder);
  RETURN_IF_ERROR(binder.status());
  const std::vector<std::string> unknown = binder.UnknownKeys();
  return unknown.empty() ? absl::OkStatus() : InvalidArgument("{}", unknown.front());
}

template <class T>
absl::Status BindList(Literal literal, const std::string& source, std::vector<T>* values) {
  auto* list = std::get_if<config::List>(&literal.value);
  if (list == nullptr) return InvalidArgument("{}:{}: expected a list", source, literal.line);
  for (Literal& element : *list) {
    auto* table = std::get_if<Table>(&element.value);
    if (table == nullptr) return InvalidArgument("{}:{}: expected a table", source, element.line);
    RETURN_IF_ERROR(Bind(std::move(*table), source, &values->emplace_back()));
  }
  return absl::OkStatus();
}

absl::Status BindGates(const Literal& literal, const std::string& source, Plan* plan) {
  const auto* table = std::get_if<Table>(&literal.value);
  if (table == nullptr) return InvalidArgument("{}:{}: expected a table", source, literal.line);
  for (const auto& [name, count] : *table) {
    const auto* number = std::get_if<int64_t>(&count.value);
    if (number == nullptr || *number < 0) {
      return InvalidArgument("{}:{}: {}: expected a number", source, count.line, name);
    }
    plan->at_least[name] = static_cast<uint64_t>(*number);
  }
  return absl::OkStatus();
}

absl::Status BindMember(config::Member member, const std::string& source, Plan* plan) {
  Literal& literal = member.literal;
  if (member.name == "workloads") return BindList(std::move(literal), source, &plan->workloads);
  if (member.name == "faults") return BindList(std::move(literal), source, &plan->faults);
  if (member.name == "at-least") return BindGates(literal, source, plan);
  if (member.name == "options") {
    if (auto* table = std::get_if<Table>(&literal.value)) {
      return Bind(std::move(*table), source, &plan->options);
    }
  } else if (member.name == "name" || member.name == "mutant") {
    if (const auto* text = std::get_if<std::string>(&literal.value)) {
      (member.name == "name" ? plan->name : plan->mutant) = *text;
      return absl::OkStatus();
    }
  } else if (member.name == "seed") {
    if (const auto* number = std::get_if<int64_t>(&literal.value)) {
      plan->seed = static_cast<uint64_t>(*number);
      return absl::OkStatus();
    }
  } else {
    return InvalidArgument("{}:{}: unknown key {}", source, literal.line, member.name);
  }
  return InvalidArgument("{}:{}: {} cannot be {}", source, literal.line, member.name,
                         config::WriteJson(literal));
}

}  // namespace

std::string ToText(const Plan& plan) {
  std::string text;
  if (!plan.name.empty()) text += "name: " + WriteYamlLine({plan.name}) + "\n";
  if (!plan.mutant.empty()) text += "mutant: " + WriteYamlLine({plan.mutant}) + "\n";
  // As a signed number, which is what YAML readers take.
  text += fmt::format("seed: {}\noptions:\n", static_cast<int64_t>(plan.seed));
  for (const auto& [name, literal] : Dump(plan.options)) {
    text += "  " + name + ": " + WriteYamlLine(literal) + "\n";
  }
  if (!plan.workloads.empty()) text += "workloads:\n";
  for (const Workload& workload : plan.workloads) text += LineOf(workload);
  if (!plan.faults.empty()) text += "faults:\n";
  for (const Episode& episode : plan.faults) text += LineOf(episode);
  if (!plan.at_least.empty()) text += "at-least:\n";
  for (const auto& [name, count] : plan.at_least) text += fmt::format("  {}: {}\n", name, count);
  return text;
}

std::string Summary(const Episode& episode) {
  std::string text =
      fmt::format("{} at {}", NameOf(episode.what), config::FormatDuration(episode.at));
  if (episode.lasts > Duration::zero()) text += " for " + config::FormatDuration(episode.lasts);
  for (size_t i = 0; i < episode.whom.size(); ++i) {
    text += (i == 0 ? ": " : ", ") + NameOf(episode.whom[i]);
  }
  for (size_t i = 0; i < episode.others.size(); ++i) {
    text += (i == 0 ? " against " : ", ") + NameOf(episode.others[i]);
  }
  return text;
}

absl::StatusOr<Plan> ParsePlan(std::string_view text, std::string_view name) {
  ASSIGN_OR_RETURN(Table table, ParseYaml(text, name));
  Plan plan;
  const std::string source(name);
  for (config::Member& member : table) {
    RETURN_IF_ERROR(BindMember(std::move(member), source, &plan));
  }
  RETURN_IF_ERROR(Annotate(Validate(plan), source));
  return plan;
}

}  // namespace tikv::sim
