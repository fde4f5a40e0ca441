// Which nodes a user's pod template allows.
#pragma once

#include "operator/spec/names.h"

namespace tikv_operator::spec {

// Whether the operator's spread constraints could bring a pod with this template to a node with
// these labels.  False if the template replaces those constraints, or cannot be evaluated.
bool MaySpreadTo(const api::RawJson& pod_template, const Labels& node);

}  // namespace tikv_operator::spec
