// Where instances run: which failure domains they share, and where a new pod may go.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "operator/reconcile/pass.h"
#include "operator/spec/pods.h"

namespace tikv_operator::reconcile {

// How long a new instance waits for a node apart from the others.
constexpr absl::Duration kSchedulingTime = absl::Minutes(1);

// The value of that label on the instance's node; empty if it is not known.
std::string DomainOf(const Pass& pass, const Instance& instance, const std::string& node_label);
// The labels of spec.topology that the store's node has values for.
std::map<std::string, std::string> TopologyLabelsOf(const Pass& pass, const Store& store);

// The instances of a component are on too few hosts or zones to keep a majority out of each.
struct Colocation {
  std::string_view component;
  std::string node_label, domain;  // The fullest one.
  std::string message;
  std::string movable;  // The newest instance there that could run in an unused domain, if any.
};
// One for each component and topology label that has the problem; stores first, widest first.
std::vector<Colocation> FindColocations(const Pass& pass);
// The one to report.
std::optional<Colocation> FindColocation(const Pass& pass);

// It takes over from one of three nodes with local volumes.  On a remaining one it would
// form a majority, which would be lost when that node is replaced next.
bool NeedsThirdNode(const Pass& pass, const Instance& instance);

// Sets the spread of the instance's next pod.  It is required only of a new instance, because a
// volume may tie the others to their nodes.  A replacement also gets the zones where the placement
// rules need it, and waits for a node there.
void Place(const Pass& pass, const Instance& instance, spec::PodInput* input);

// If no node has room for the instance's pod, gives up what only the operator asked for: a node
// apart from the others, default requests, or a zone that is no longer needed.  True if the pod
// must be replaced for that.
bool RelaxPlacement(Pass& pass, Instance* instance);

}  // namespace tikv_operator::reconcile
