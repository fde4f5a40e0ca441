// ObjectStore in a folder.
#pragma once

#include "lib/env/file_system.h"
#include "lib/objstore/object_store.h"

namespace tikv::objstore {

// `fs` must outlive it.  Folders are created when they are needed.
std::unique_ptr<ObjectStore> NewFolderStore(FileSystem* fs, std::string root);

}  // namespace tikv::objstore
