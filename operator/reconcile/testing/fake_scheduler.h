// Kubernetes' scheduler at its worst: it obeys what is required and otherwise packs pods together.
#pragma once

#include <absl/status/statusor.h>

#include <map>
#include <string>
#include <vector>

#include "operator/api/core.h"

namespace tikv_operator::reconcile {

// False for a pod with a node selector, or with more memory than any machine has.
bool FitsAnyNode(const api::Json& pod);

// Volumes are local: a pod goes where its disk was first used.  Not thread-safe.
class FakeScheduler {
 public:
  // A machine.  One without a zone lacks the label.
  struct Node {
    std::string zone;
    bool ready = true, full = false;
    bool crowded = false;  // It takes only pods without requests.
    bool cordoned = false;
  };
  std::map<std::string, Node> nodes;

  bool in_use() const { return !nodes.empty(); }
  std::vector<api::Node> Nodes() const;
  // Empty until a pod has used it.
  std::string NodeOfDisk(const std::string& disk) const {
    return node_of_disk_.contains(disk) ? node_of_disk_.at(disk) : "";
  }
  // The error is the scheduler's message.
  absl::StatusOr<std::string> Pick(const api::Json& pod, const std::string& disk,
                                   const std::vector<api::Json*>& pods);

 private:
  std::string LabelOf(const std::string& node, const std::string& key) const;
  bool IsEligible(const std::string& node, const api::Json& pod) const;
  bool Satisfies(const std::string& node, const api::Json& wanted, const api::Json& constraint,
                 const std::vector<api::Json*>& pods) const;

  std::map<std::string, std::string> node_of_disk_;
};

}  // namespace tikv_operator::reconcile
