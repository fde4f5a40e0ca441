#include "lib/engine/rocks/peek.h"

#include <rocksdb/db.h>
#include <rocksdb/wal_filter.h>

#include <algorithm>
#include <memory>
#include <vector>

#include "lib/base/status.h"
#include "lib/engine/rocks/env.h"
#include "lib/engine/rocks/status.h"
#include "lib/engine/rocks/wal_references.h"

namespace tikv::engine {
namespace {

// Replays nothing, or what comes before the first record with references.
class SkipWal : public rocksdb::WalFilter {
 public:
  explicit SkipWal(bool all) : all_(all) {}

  WalProcessingOption LogRecordFound(unsigned long long, const std::string&,
                                     const rocksdb::WriteBatch& record, rocksdb::WriteBatch*,
                                     bool*) override {
    return all_ || HasReferences(record) ? WalProcessingOption::kStopReplay
                                         : WalProcessingOption::kContinueProcessing;
  }
  const char* Name() const override { return "SkipWal"; }

 private:
  const bool all_;
};

rocksdb::DBOptions PeekOptions(rocksdb::Env* env, rocksdb::WalFilter* filter) {
  rocksdb::DBOptions options;
  options.wal_filter = filter;
  options.env = env;
  options.max_open_files = 20;  // By default every table file would be opened.
  options.skip_stats_update_on_db_open = true;
  options.paranoid_checks = false;  // A lost table file fails only the reads that need it.
  return options;
}

absl::StatusOr<std::optional<std::string>> GetReadOnly(rocksdb::Env* env, const std::string& dir,
                                                       const std::string& family,
                                                       std::string_view key,
                                                       rocksdb::WalFilter* filter) {
  const rocksdb::DBOptions options = PeekOptions(env, filter);
  std::vector<rocksdb::ColumnFamilyDescriptor> families(1);  // The default one is required.
  if (family != families[0].name) families.emplace_back(family, rocksdb::ColumnFamilyOptions());
  std::vector<rocksdb::ColumnFamilyHandle*> handles;
  rocksdb::DB* opened = nullptr;
  RETURN_IF_ERROR(FromRocks(rocksdb::DB::OpenForReadOnly(options, dir, families, &handles, &opened),
                            "open " + dir));
  const std::unique_ptr<rocksdb::DB> db(opened);
  std::string value;
  const rocksdb::Status found = db->Get({}, handles.back(), {key.data(), key.size()}, &value);
  for (rocksdb::ColumnFamilyHandle* handle : handles) delete handle;
  if (found.IsNotFound()) return std::nullopt;
  RETURN_IF_ERROR(FromRocks(found, "read " + dir));
  return value;
}

}  // namespace

absl::Status CheckNoDatabaseFiles(const std::string& dir) {
  std::vector<std::string> names;
  const rocksdb::Status listed = rocksdb::Env::Default()->GetChildren(dir, &names);
  if (listed.IsPathNotFound() || listed.IsNotFound()) return absl::OkStatus();
  RETURN_IF_ERROR(FromRocks(listed, "list " + dir));
  for (const std::string& name : names) {
    if (name.ends_with(".sst") || name.ends_with(".blob") || name.ends_with(".log")) {
      return DataLoss("{} is damaged: it holds {}, but its CURRENT or MANIFEST file is missing",
                      dir, name);
    }
  }
  return absl::OkStatus();
}

absl::Status PeekTableFiles(rocksdb::Env* env, const std::string& dir,
                            std::vector<rocksdb::LiveFileMetaData>* files) {
  SkipWal skip(/*all=*/true);
  std::vector<rocksdb::ColumnFamilyDescriptor> families;
  families.reserve(kCfCount);
  for (const Cf cf : kAllCfs) families.emplace_back(std::string(CfName(cf)), rocksdb::Options());
  std::vector<rocksdb::ColumnFamilyHandle*> handles;
  rocksdb::DB* opened = nullptr;
  RETURN_IF_ERROR(FromRocks(
      rocksdb::DB::OpenForReadOnly(PeekOptions(env, &skip), dir, families, &handles, &opened),
      "open " + dir));
  const std::unique_ptr<rocksdb::DB> db(opened);
  db->GetLiveFilesMetaData(files);
  for (rocksdb::ColumnFamilyHandle* handle : handles) delete handle;
  return absl::OkStatus();
}

absl::StatusOr<std::optional<std::string>> PeekWriteOnceKey(const std::string& dir, Cf cf,
                                                            std::string_view key,
                                                            encryption::KeyRing* keys) {
  const std::unique_ptr<rocksdb::Env> env = NewEnv(keys);
  std::vector<std::string> names;
  const rocksdb::Status listed =
      rocksdb::DB::ListColumnFamilies(OptionsWith(env.get()), dir, &names);
  if (listed.IsPathNotFound() || listed.IsNotFound()) {
    RETURN_IF_ERROR(CheckNoDatabaseFiles(dir));
    return std::nullopt;
  }
  RETURN_IF_ERROR(FromRocks(listed, "open " + dir));
  const std::string family(CfName(cf));
  if (std::ranges::count(names, family) == 0) return std::nullopt;
  SkipWal skip(/*all=*/true), skip_references(/*all=*/false);
  absl::StatusOr<std::optional<std::string>> flushed =
      GetReadOnly(env.get(), dir, family, key, &skip);
  if (flushed.ok() && flushed->has_value()) return flushed;
  return GetReadOnly(env.get(), dir, family, key, &skip_references);
}

}  // namespace tikv::engine
