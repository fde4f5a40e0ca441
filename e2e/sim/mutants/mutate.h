// What patch.py puts in place of an expression that has a mutant.
#pragma once

#include <type_traits>

#include "lib/base/probe.h"

#ifdef TIKV_SIM
namespace tikv::sim {

// Evaluates `wrong` if the mutant is on and `differs`, and otherwise `right`.  The site counts as
// reached only if `differs`, so a run that never reaches it is the same with the mutant on.
template <class Right, class Wrong>
auto MutateWhen(const internal::ProbeSite& site, bool differs, Right right, Wrong wrong) {
  using Value = decltype(right());
  if (differs && internal::Reach(site)) return static_cast<Value>(wrong());
  return right();
}

// Numbers and booleans are compared, so both sides run and `wrong` must have no side effects.
// Other values are taken to differ.
template <class Right, class Wrong>
auto Mutate(const internal::ProbeSite& site, Right right, Wrong wrong) {
  using Value = decltype(right());
  if constexpr (std::is_arithmetic_v<Value>) {
    const Value right_value = right();
    const auto wrong_value = static_cast<Value>(wrong());
    return right_value != wrong_value && internal::Reach(site) ? wrong_value : right_value;
  } else {
    return MutateWhen(site, true, right, wrong);
  }
}

}  // namespace tikv::sim
#endif
