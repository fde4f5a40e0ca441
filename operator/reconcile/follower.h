// Followers: the jobs that write a cluster's backup log, or apply another's, for as long as they
// are wanted.  They resume by themselves, and the latest one to start takes over.
#pragma once

#include "operator/reconcile/jobs.h"

namespace tikv_operator::reconcile {

// Keeps its pod, and replaces one that has failed, has lost its node or is outdated.  Updates the
// message and progress in `status`; the progress only while it is behind.
Job RunFollower(Pass& pass, JobRequest request, api::FollowerStatus* status);

// Has a pod that has ended replaced, after a pause if it was short-lived.
void RepeatJob(Pass& pass, const Job& job);

// Copies PD's report, but only twice a minute unless the lag has changed much.  Without one, the
// lag is unknown.
void RecordPosition(const std::optional<pdapi::LogPosition>& position, api::FollowerStatus* status);

// The step for a stopped cluster, whose followers have no pods.
void ReportStoppedFollowers(Pass& pass);

}  // namespace tikv_operator::reconcile
