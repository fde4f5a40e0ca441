#include <fmt/core.h>

#include "operator/reconcile/reconcile.h"

namespace tikv_operator::reconcile {
namespace {

// One overload per action.
struct Describer {
  std::string operator()(const Apply& a) const { return Of("Apply", api::RefTo(a.object)); }
  std::string operator()(const DryRun& a) const { return Of("DryRun", api::RefTo(a.object)); }
  std::string operator()(const Patch& a) const { return Of("Patch", a.ref); }
  std::string operator()(const Probe& a) const { return "Probe " + a.address; }
  std::string operator()(const PutStatus& a) const { return Of("PutStatus", a.ref); }
  std::string operator()(const SetFinalizers& a) const { return Of("SetFinalizers", a.ref); }
  std::string operator()(const Delete& a) const { return Of(a.evict ? "Evict" : "Delete", a.ref); }
  std::string operator()(const PdCall& a) const { return "PD: " + pdapi::Describe(a.call); }
  std::string operator()(const Configure& a) const {
    return fmt::format("Configure {} with {}", a.who, a.body);
  }
  std::string operator()(const SetRootPassword& a) const {
    return fmt::format("SetRootPassword at {} from secret {}", a.host, a.secret);
  }
  std::string operator()(const Event& a) const {
    return Of("Event", a.ref) + ": " + a.reason + ": " + a.message;
  }

  static std::string Of(const char* verb, const api::Ref& ref) {
    return fmt::format("{} {} {}/{}", verb, ref.kind, ref.ns, ref.name);
  }
};

}  // namespace

const char* FailureReason(const Action& action, const absl::Status& error) {
  if (std::holds_alternative<Probe>(action)) return kUnreachable;
  if (absl::IsAlreadyExists(error)) return kNameTaken;
  const auto* apply = std::get_if<Apply>(&action);
  const bool pod = std::holds_alternative<DryRun>(action) ||
                   (apply != nullptr && api::RefTo(apply->object).kind == api::kPods.kind);
  const bool rejected = absl::IsInvalidArgument(error) || absl::IsPermissionDenied(error);
  return pod && rejected ? kPodRejected : kActionFailed;
}

std::string Describe(const Action& action) { return std::visit(Describer(), action); }

}  // namespace tikv_operator::reconcile
