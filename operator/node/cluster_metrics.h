// How the clusters are, for Prometheus.
#pragma once

#include <string>

#include "lib/metrics/metrics.h"
#include "operator/reconcile/reconcile.h"

namespace tikv_operator::node {

// tikv_cluster_condition{type}: 1 when it holds; tikv_cluster_stores{state} and
// tikv_cluster_pd_members{state}; tikv_cluster_step_seconds{step,target}: how long what is under
// way has taken; tikv_cluster_store_removed_ratio{store}: how much of a leaving store's data has
// moved; tikv_cluster_[full_]backup_*{schedule}.  All with namespace, cluster and the tidb_cluster
// that the charts give to the servers' metrics, by which dashboards select a cluster.
void AddClusterSamples(const reconcile::Observed& seen, tikv::metrics::Samples* samples);

}  // namespace tikv_operator::node
