// What PD does with each setting of a scheduler, and with each entry of the list of schedulers.
#pragma once

#include <string>
#include <vector>

#include "lib/config/key_table.h"
#include "pd/schedule/scheduler.h"

namespace tikv::pd {

// Keys are the scheduler's name and the item: "balance-leader-scheduler.batch".
const config::KeyTable& SchedulerKeys();
// Those keys with their defaults, for the reference page.
std::vector<config::KeyInfo> SchedulerDefaults();

// The scheduler for one entry {"type", "args", "disable"} of schedule.schedulers-v2.  Null when the
// entry is disabled or its type is not built.  Appends a sentence to `notes` for what is ignored.
std::unique_ptr<Scheduler> SchedulerOfEntry(const Scheduler::Json& entry,
                                            std::vector<std::string>* notes);

}  // namespace tikv::pd
