// How full the stores are, and how their volumes grow.
#pragma once

#include "operator/reconcile/health.h"

namespace tikv_operator::reconcile {

// The size that the volume's claim is to ask for: that of the spec or, with autoscaling, more.
// REQUIRES: volume.claim and volume.storage.
std::string WantedSize(const Instance& instance, const Volume& volume);

// What a new claim asks for.  With autoscaling it is as large as the group's largest, whose data it
// may have to take.  REQUIRES: volume.storage.
api::Storage InitialStorage(const Pass& pass, const Instance& instance, const Volume& volume);

// A store refuses writes, or is about to.  The alert TikvDiskAlmostFull draws the same line.
Finding IsShortOfSpace(const Pass& pass);

}  // namespace tikv_operator::reconcile
