#include "lib/env/posix/rewrite_file.h"

#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <tuple>

#include "lib/base/status.h"
#include "lib/env/posix/file_system.h"

namespace tikv {
namespace {

absl::Status WriteLike(FileSystem* files, const std::string& path, std::string_view text,
                       const struct stat& model) {
  ASSIGN_OR_RETURN(const auto file, files->Open(path, OpenOptions::Write()));
  RETURN_IF_ERROR(file->Append(text));
  // Only root may give a file away, but a member of the group may set that.
  if (chown(path.c_str(), model.st_uid, model.st_gid) != 0)
    std::ignore = chown(path.c_str(), static_cast<uid_t>(-1), model.st_gid);
  if (chmod(path.c_str(), model.st_mode & ALLPERMS) != 0) return ErrnoStatus(errno, "chmod", path);
  return file->Sync();
}

}  // namespace

absl::Status RewriteFile(const std::string& path, std::string_view text) {
  PosixFileSystem files;
  std::error_code missing;
  const std::string target = std::filesystem::canonical(path, missing);
  struct stat old = {};
  if (missing || stat(target.c_str(), &old) != 0) return WriteFileAtomic(&files, path, text);

  // Private until it has the old mode, and unique, since several stores may share the file.
  std::string temporary = target + ".XXXXXX";
  const int descriptor = mkstemp(temporary.data());
  if (descriptor < 0) return ErrnoStatus(errno, "create a file beside", target);
  close(descriptor);
  absl::Status status = WriteLike(&files, temporary, text, old);
  if (status.ok()) status = files.Rename(temporary, target);
  if (status.ok()) return files.SyncDir(DirName(target));
  files.Remove(temporary).IgnoreError();
  return status;
}

}  // namespace tikv
