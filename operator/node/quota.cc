#include "operator/node/quota.h"

#include <absl/strings/str_split.h>

#include <map>
#include <string>

#include "lib/base/status.h"
#include "operator/api/quantity.h"
#include "operator/kube/object.h"

namespace tikv_operator::node {
namespace {

// The list after `heading` in "..., used: pods=4,requests.cpu=1, limited: pods=4,requests.cpu=2".
std::map<std::string, double> AmountsAfter(std::string_view text, std::string_view heading) {
  std::map<std::string, double> out;
  const size_t at = text.find(heading);
  if (at == text.npos) return out;
  text.remove_prefix(at + heading.size());
  const std::string list(text.substr(0, text.find(' ')));
  for (const auto item : absl::StrSplit(list, ',', absl::SkipEmpty())) {
    const std::pair<std::string, std::string> parts = absl::StrSplit(item, '=');
    out[parts.first] = api::ParseQuantity(parts.second).value_or(0);
  }
  return out;
}

// What the pod's containers count towards a quota such as "limits.cpu" or "memory".
std::optional<double> UsageOf(const api::Json& pod, const std::string& quota) {
  const bool limit = quota.starts_with("limits.");
  const std::string resource = quota.substr(quota.find('.') + 1);
  const api::Json* containers = kube::Find(pod, {"spec", "containers"});
  if (containers == nullptr || (resource != "cpu" && resource != "memory")) return std::nullopt;
  double sum = 0;
  for (const api::Json& container : *containers) {
    const std::string amount =
        kube::TextAt(container, {"resources", limit ? "limits" : "requests", resource.c_str()});
    sum += api::ParseQuantity(amount).value_or(0);
  }
  return sum;
}

}  // namespace

bool IsQuotaRefusal(const absl::Status& status) {
  return tikv::Message(status).find("exceeded quota") != std::string_view::npos;
}

bool FitsQuotaAsReplacement(std::string_view refusal, const api::Json& old_pod) {
  constexpr double kRounding = 1e-6;
  const auto used = AmountsAfter(refusal, " used: ");
  auto requested = AmountsAfter(refusal, " requested: ");
  auto limited = AmountsAfter(refusal, " limited: ");
  for (const auto& [name, amount] : used) {
    const double freed = std::min(amount, UsageOf(old_pod, name).value_or(requested[name]));
    if (amount - freed + requested[name] > limited[name] + kRounding) return false;
  }
  return !used.empty();
}

}  // namespace tikv_operator::node
