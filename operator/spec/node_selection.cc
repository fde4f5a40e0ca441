#include "operator/spec/node_selection.h"

#include <algorithm>

namespace tikv_operator::spec {
namespace {

struct Requirement {
  std::string key, op;
  std::vector<std::string> values;

  template <class F>
  void Fields(F& f) {
    f("key", key);
    f("operator", op);
    f("values", values);
  }
  bool Matches(const Labels& node) const {
    const auto label = node.find(key);
    const bool listed = label != node.end() && std::ranges::count(values, label->second) > 0;
    if (op == "In" || op == "NotIn") return listed == (op == "In");
    return op == (label != node.end() ? "Exists" : "DoesNotExist");
  }
};

struct SelectorTerm {
  std::vector<Requirement> expressions, fields;

  template <class F>
  void Fields(F& f) {
    f("matchExpressions", expressions);
    f("matchFields", fields);
  }
  bool Matches(const Labels& node) const {
    return fields.empty() &&
           std::ranges::all_of(expressions, [&](const Requirement& r) { return r.Matches(node); });
  }
};

}  // namespace

bool MaySpreadTo(const api::RawJson& pod_template, const Labels& node) {
  const api::Json pod = api::Json::parse(pod_template.text, nullptr, false);
  if (!pod.is_object() || !pod.contains("spec")) return true;
  const api::Json& spec = pod["spec"];
  if (spec.contains("topologySpreadConstraints") || spec.contains("nodeName")) return false;
  const api::Json::json_pointer required(
      "/affinity/nodeAffinity/requiredDuringSchedulingIgnoredDuringExecution");
  absl::Status status;
  Labels selector;
  std::vector<SelectorTerm> terms;
  api::Reader(spec, "spec", &status)("nodeSelector", selector);
  if (spec.contains(required)) api::Reader(spec[required], "", &status)("nodeSelectorTerms", terms);
  return status.ok() && std::ranges::includes(node, selector) &&
         (terms.empty() ||
          std::ranges::any_of(terms, [&](const SelectorTerm& term) { return term.Matches(node); }));
}

}  // namespace tikv_operator::spec
