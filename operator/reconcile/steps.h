// The steps of a pass, in the order in which they are taken.  Each looks at everything anew, does
// what can be done now, and leaves the rest to later passes.
#pragma once

#include "operator/reconcile/pass.h"

namespace tikv_operator::reconcile {

// TikvCluster -> PDGroup, TiKVGroups, services.  A faulty spec is reported and
// changes nothing.
void ExpandCluster(Pass& pass);

// Writes down what PD says: ids, states, who leads.
void LearnFromPd(Pass& pass);

// Has others take the place of what people want away (by annotation or at PD), and of what does not
// come back: its disk is gone, or PD gave it up.
void ReplaceLost(Pass& pass);

// Moves leaders off stores whose nodes are about to be emptied, and where people ask for it.
void KeepLeadersOff(Pass& pass);
// Disruption budgets: who empties nodes waits until a pod can be spared.
void GuardPods(Pass& pass);

// Makes and picks PD's members so that there are as many as wanted, one at a time.
void ScalePd(Pass& pass);
// An even number of members is refused.
absl::Status CheckPdReplicas(int64_t replicas);
// Makes stores, asks leaving ones to stay, or picks the one that is to go.
void ScaleStores(Pass& pass);

// Takes leaving members out of PD, then away.
void LetMembersGo(Pass& pass);
// Has PD move the data of leaving stores to others, then takes them away.
void LetStoresGo(Pass& pass);

// Gives each instance its configuration, disk and pod.
void RunPods(Pass& pass);

// Finds out which instances have another configuration than they should, and whether that takes a
// restart.
void CompareConfigs(Pass& pass);

// Restarts what runs in an old form, one at a time, PD first.
void RestartMembers(Pass& pass);
void RestartStores(Pass& pass);

// PD's settings for replicas, and where its stores stand.
void TunePd(Pass& pass);

// Has running programs take configuration over, as far as they can.  Late: they may not answer.
void ChangeConfigs(Pass& pass);

// Gives disks the size that is wanted, if it is larger.  Late: classes of disks may refuse it.
void GrowDisks(Pass& pass);

// Starts, replaces and removes the TiDB servers.  They are replaced after the stores.
void RunTidb(Pass& pass);
// Whether spec.tidb, if there is one, can be carried out.
absl::Status CheckTidb(const Pass& pass);

// Conditions, counts, the current step.
void ReportStatus(Pass& pass);

// A TikvCluster that is being deleted: false while it has data that is not to be lost; else takes
// all of it away.
bool TearDown(Pass& pass);

// Takes the pod, the disk and the object itself away, once nobody needs them any more.
void Retire(Pass& pass, Instance* instance);

}  // namespace tikv_operator::reconcile
