// ObjectStore in a folder.
#pragma once

#include <functional>

#include "lib/env/file_system.h"
#include "lib/objstore/object_store.h"

namespace tikv::objstore {

// Called with the path of each new folder, and of each new file while it is empty.
using OnCreated = std::function<void(const std::string&)>;

// `fs` must outlive it.  Folders are created when they are needed.  REQUIRES: `root` is absolute.
std::unique_ptr<ObjectStore> NewFolderStore(
    FileSystem* fs, std::string root, OnCreated on_created = [](const std::string&) {});

}  // namespace tikv::objstore
