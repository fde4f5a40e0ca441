#include "lib/engine/rocks/folder.h"

#include <rocksdb/db.h>

#include "lib/base/status.h"
#include "lib/engine/rocks/peek.h"
#include "lib/engine/rocks/status.h"

namespace tikv::engine {
namespace {

// A folder of somebody else, or of a version we do not know, is not ours to change.
absl::Status CheckFamilies(const std::string& dir, const rocksdb::DBOptions& db_options) {
  if (!rocksdb::Env::Default()->FileExists(dir + "/CURRENT").ok()) {
    return CheckNoDatabaseFiles(dir);  // A new database would delete them.
  }
  std::vector<std::string> names;
  RETURN_IF_ERROR(
      FromRocks(rocksdb::DB::ListColumnFamilies(db_options, dir, &names), "open " + dir));
  for (const std::string& name : names) {
    if (name.empty() || !CfByName(name)) {
      return FailedPrecondition("{} has a column family '{}' that this version does not know", dir,
                                name);
    }
  }
  return absl::OkStatus();
}

// RocksDB makes the folder but leaves its name to chance: after a power cut it could be gone, with
// all in it.
absl::Status CreateFolder(const std::string& dir) {
  rocksdb::Env* const env = rocksdb::Env::Default();
  RETURN_IF_ERROR(FromRocks(env->CreateDirIfMissing(dir), "create " + dir));
  const size_t slash = dir.find_last_of('/');
  const std::string parent = slash == std::string::npos ? "." : dir.substr(0, slash + 1);
  std::unique_ptr<rocksdb::Directory> folder;
  RETURN_IF_ERROR(FromRocks(env->NewDirectory(parent, &folder), "open " + parent));
  return FromRocks(folder->Fsync(), "sync " + parent);
}

}  // namespace

absl::Status PrepareFolder(const std::string& dir, const rocksdb::DBOptions& db_options) {
  RETURN_IF_ERROR(CreateFolder(dir));
  return CheckFamilies(dir, db_options);
}

}  // namespace tikv::engine
