// Reads the secrets and other objects that a cluster names.  They are polled, because a watch
// would need the right to list everybody's secrets.
#pragma once

#include "operator/kube/client.h"
#include "operator/reconcile/reconcile.h"

namespace tikv_operator::node {

using Dependencies = std::map<spec::Reference, reconcile::DependencyState>;

// The state of each of reconcile::DependenciesOf.  One that cannot be read keeps its state in
// `known`.
Dependencies ReadDependencies(kube::Client* client, const api::TikvCluster& cluster,
                              const Dependencies& known);

}  // namespace tikv_operator::node
