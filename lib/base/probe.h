// Marks for the simulator in the product's code.  A server contains nothing of them: they are empty
// unless TIKV_SIM is defined.  Libraries with marks are compiled a second time, with them, for the
// simulator; e2e/sim/marks lists them.
//
//   PROBE("apply: entries behind a snapshot");  // Some simulated run must come here.
//   if (full || BUGGIFY("raftlog: early new segment")) ...  // A rare branch that runs often there.
//   Sync(MUTANT("vote not synced", true, false));  // A bug that the simulator must find.
//
// Statements or expressions of .cc files; not for templates and inline functions.
#pragma once

#ifdef TIKV_SIM

#include <cstdint>
#include <type_traits>

namespace tikv::internal {

enum class ProbeKind : uint64_t { kProbe, kBuggify, kMutant };

// One mark.  All of a program lie side by side in a section of their own, so that it is known which
// were never reached.
struct ProbeSite {
  const char* name;
  ProbeKind kind;
};

// Told of every mark that is reached.
class ProbeListener {
 public:
  virtual ~ProbeListener() = default;
  // Whether the rare branch, or the bug, is to be taken.
  virtual bool OnProbe(const ProbeSite& site) = 0;
};

// Of the simulation that runs on this thread; null while none does.  Lives in lib/sim.
extern thread_local ProbeListener* probe_listener;

inline bool Reach(const ProbeSite& site) {
  return probe_listener != nullptr && probe_listener->OnProbe(site);
}

// A bug is reached where it makes a difference: a run without one is the run without the bug.
// Numbers are compared for that, so that neither side of theirs may change anything.
template <class Correct, class Broken>
auto Mutate(const ProbeSite& site, Correct correct, Broken broken) {
  using Value = std::decay_t<decltype(true ? correct() : broken())>;
  if constexpr (std::is_arithmetic_v<Value>) {
    const Value right = correct();
    const Value wrong = broken();
    return right != wrong && Reach(site) ? wrong : right;
  } else {
    return Reach(site) ? Value(broken()) : Value(correct());
  }
}

}  // namespace tikv::internal

#define TIKV_PROBE_SITE(name, kind)                                                     \
  [[gnu::section("tikv_probes"), gnu::used]] static ::tikv::internal::ProbeSite site_ { \
    name, ::tikv::internal::ProbeKind::kind                                             \
  }
#define PROBE(name)                 \
  ({                                \
    TIKV_PROBE_SITE(name, kProbe);  \
    ::tikv::internal::Reach(site_); \
    (void)0;                        \
  })
#define BUGGIFY(name)                \
  ({                                 \
    TIKV_PROBE_SITE(name, kBuggify); \
    ::tikv::internal::Reach(site_);  \
  })
#define MUTANT(name, correct, broken)                                \
  ({                                                                 \
    TIKV_PROBE_SITE(name, kMutant);                                  \
    ::tikv::internal::Mutate(                                        \
        site_, [&] { return (correct); }, [&] { return (broken); }); \
  })

#else

#define PROBE(name) ((void)0)
#define BUGGIFY(name) false
#define MUTANT(name, correct, broken) (correct)

#endif
