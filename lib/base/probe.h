// Marks for the simulator in the product's code.  A server contains nothing of them: they are empty
// unless TIKV_SIM is defined.  Libraries with marks are compiled a second time, with them, for the
// simulator; e2e/sim/marks lists them.
//
//   PROBE("apply: entries behind a snapshot");  // Some simulated run must come here.
//   if (full || BUGGIFY("raftlog: early new segment")) ...  // A rare branch that runs often there.
//
// Statements or expressions of .cc files; not for templates and inline functions.
#pragma once

#ifdef TIKV_SIM

#include <cstdint>

namespace tikv::internal {

// kMutant is for the deliberate bugs that e2e/sim/mutants adds to its copy of the sources.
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

#else

#define PROBE(name) ((void)0)
#define BUGGIFY(name) false

#endif
