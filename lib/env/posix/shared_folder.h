// Folders in which several users write.
#pragma once

#include <absl/status/status.h>

#include <string>

namespace tikv {

// Opens a file or folder that this process has just created to all who may write in its parent,
// whatever the umask: they may read a file, and write in a folder.  It takes the parent's group if
// that may write, and the parent's owner if we are root.  Best effort, since many network file
// systems have fixed owners and modes.
void ShareLikeParent(const std::string& path);

// Whether it has the sticky bit, as /tmp does.
bool IsStickyFolder(const std::string& path);

// Gives a file a second name.  AlreadyExists if that is taken, which is atomic on NFS too.
// Unimplemented on a file system without hard links.
absl::Status LinkFile(const std::string& from, const std::string& to);

}  // namespace tikv
