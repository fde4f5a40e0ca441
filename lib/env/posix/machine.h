// How much of the machine this process may have.
#pragma once

#include <cstdint>
#include <string>

#include "lib/env/file_system.h"

namespace tikv {

// The machine's memory, or what the control groups that this process is in (a container, a service)
// leave it, if that is less.  Bytes.  Tests bring a `root` of their own.
uint64_t MachineMemory(FileSystem* files, const std::string& root = "/");
// The same of its cores, of which a group may leave a fraction.
double MachineCores(FileSystem* files, const std::string& root = "/");

}  // namespace tikv
