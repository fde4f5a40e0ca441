#include "lib/env/posix/shared_folder.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <system_error>
#include <tuple>

#include "lib/base/status.h"
#include "lib/env/file_system.h"

namespace tikv {
namespace {

void CopyAccess(int parent_fd, int fd) {
  struct stat parent, own;
  if (fstat(parent_fd, &parent) != 0 || fstat(fd, &own) != 0) return;
  const bool is_folder = S_ISDIR(own.st_mode);
  // Another writer of the parent may have put something else in its place.
  if (!is_folder && (own.st_nlink != 1 || own.st_size != 0)) return;
  mode_t shared = 0;
  if ((parent.st_mode & S_IWGRP) != 0 &&
      (own.st_gid == parent.st_gid || fchown(fd, static_cast<uid_t>(-1), parent.st_gid) == 0)) {
    shared = S_IRWXG | S_ISVTX;
  }
  if ((parent.st_mode & S_IWOTH) != 0) shared = S_IRWXG | S_IRWXO | S_ISVTX;
  if (!is_folder) shared &= S_IRGRP | S_IROTH;
  const mode_t mode = own.st_mode | (parent.st_mode & shared);
  // systemd's DynamicUser forbids any mode with the set-group-id bit, even an inherited one.
  if (mode != own.st_mode && fchmod(fd, mode & 07777) != 0) fchmod(fd, mode & 01777);
  if (own.st_uid == 0) std::ignore = fchown(fd, parent.st_uid, static_cast<gid_t>(-1));
}

}  // namespace

void ShareLikeParent(const std::string& path) {
  const int parent = open(DirName(path).c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC);
  if (parent < 0) return;
  const std::string name = path.substr(path.rfind('/') + 1);
  const int fd = openat(parent, name.c_str(), O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
  if (fd >= 0) {
    CopyAccess(parent, fd);
    close(fd);
  }
  close(parent);
}

bool IsStickyFolder(const std::string& path) {
  struct stat folder;
  return stat(path.c_str(), &folder) == 0 && (folder.st_mode & S_ISVTX) != 0;
}

absl::Status LinkFile(const std::string& from, const std::string& to) {
  if (link(from.c_str(), to.c_str()) == 0) return absl::OkStatus();
  const int error = errno;
  const std::string text =
      fmt::format("cannot create {}: {}", to, std::generic_category().message(error));
  if (error == EEXIST) return absl::AlreadyExistsError(text);
  return error == EPERM || error == EOPNOTSUPP || error == ENOSYS ? absl::UnimplementedError(text)
                                                                  : absl::UnavailableError(text);
}

}  // namespace tikv
