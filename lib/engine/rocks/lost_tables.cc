#include "lib/engine/rocks/lost_tables.h"

#include <absl/cleanup/cleanup.h>
#include <rocksdb/metadata.h>
#include <rocksdb/sst_file_reader.h>
#include <rocksdb/sst_file_writer.h>
#include <rocksdb/table.h>

#include <algorithm>
#include <set>

#include "lib/base/bytes.h"
#include "lib/engine/rocks/damaged_files.h"
#include "lib/engine/rocks/env.h"
#include "lib/engine/rocks/peek.h"

namespace tikv::engine {
namespace {

constexpr char kPlaceholderHost[] = "?";  // No machine has this name.

rocksdb::Status TryOpenTable(rocksdb::Env* env, const std::string& path,
                             const rocksdb::LiveFileMetaData& file) {
  if (env->FileExists(path).IsNotFound()) return rocksdb::Status::Corruption(path, "it is missing");
  uint64_t size = 0;
  if (rocksdb::Status s = env->GetFileSize(path, &size); !s.ok()) return s;
  if (size != file.size) return rocksdb::Status::Corruption(path, "it has the wrong size");
  rocksdb::SstFileReader reader(OptionsWith(env));
  rocksdb::Status s = reader.Open(path);
  // One that was blanked, but not yet compacted away, is repaired again.
  if (s.ok() && reader.GetTableProperties()->db_host_id == kPlaceholderHost)
    return rocksdb::Status::Corruption(path, "it was lost before the restart");
  if (!s.ok() || file.level > 0 || !env->FileExists(path + kDamageMarkSuffix).ok()) return s;
  // An open database cannot drop a file from level 0.
  const auto damage = FindDamagedBlocks(env, path, {file.smallestkey, file.largestkey + '\0'})
                          .value_or(std::nullopt);
  return damage && !damage->blankable ? rocksdb::Status::Corruption(path, "it cannot be read") : s;
}

// The index sends every key up to the table's only one to its block, and there is no filter.  The
// footer's offsets count from the start, so padding can go before it.
rocksdb::Status WritePlaceholder(rocksdb::Env* env, const rocksdb::LiveFileMetaData& lost,
                                 const std::string& path) {
  constexpr size_t kFooterBytes = 53;
  rocksdb::BlockBasedTableOptions table;
  table.checksum = rocksdb::kXXH3;
  table.format_version = 5;
  rocksdb::Options options = OptionsWith(env);
  options.db_host_id = kPlaceholderHost;
  options.compression = rocksdb::kNoCompression;
  options.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
  rocksdb::SstFileWriter writer({}, options);
  std::string bytes;
  rocksdb::Status s = writer.Open(path);
  if (s.ok()) s = writer.Put(lost.largestkey + '\0', "");
  if (s.ok()) s = writer.Finish();
  if (s.ok()) s = rocksdb::ReadFileToString(env, path, &bytes);
  if (!s.ok()) return s;
  if (bytes.size() > lost.size)
    return rocksdb::Status::Corruption(lost.name, "it is lost, and smaller than a placeholder");
  bytes[0] ^= 1;
  bytes.insert(bytes.size() - kFooterBytes, lost.size - bytes.size(), '\0');
  return rocksdb::WriteStringToFile(env, bytes, path, /*should_sync=*/true);
}

rocksdb::Status ReplaceTable(rocksdb::Env* env, const rocksdb::LiveFileMetaData& lost,
                             const std::string& path) {
  const std::string temporary = path + ".new";
  rocksdb::Status s = WritePlaceholder(env, lost, temporary);
  if (s.ok()) s = rocksdb::WriteStringToFile(env, "", path + kDamageMarkSuffix);
  if (s.ok() && env->FileExists(path).ok() && !env->FileExists(path + kLostSuffix).ok())
    s = env->RenameFile(path, path + kLostSuffix);
  return s.ok() ? env->RenameFile(temporary, path) : s;
}

// A file that a compaction has replaced also looks missing to a MANIFEST that has lost its end.
// Opening the database would then delete the newer files.
rocksdb::Status CheckManifestIsCurrent(rocksdb::Env* env, const std::string& dir,
                                       const std::vector<rocksdb::LiveFileMetaData>& files) {
  std::vector<std::string> names;
  if (rocksdb::Status s = env->GetChildren(dir, &names); !s.ok()) return s;
  std::set<std::string> unlisted(names.begin(), names.end());
  const rocksdb::LiveFileMetaData* missing = nullptr;
  for (const rocksdb::LiveFileMetaData& file : files) {
    if (unlisted.erase(file.relative_filename) == 0) missing = &file;
  }
  for (const std::string& name : unlisted) {
    if (missing == nullptr || !name.ends_with(".sst") || LeadingNumber(name) < missing->file_number)
      continue;
    return rocksdb::Status::Corruption(missing->relative_filename + " is missing",
                                       "the MANIFEST may be outdated, since it lacks " + name);
  }
  return rocksdb::Status::OK();
}

rocksdb::Status ReplaceLostTables(rocksdb::Env* env, const std::string& dir,
                                  SuspectFiles* suspects) {
  rocksdb::FileLock* lock = nullptr;
  if (rocksdb::Status s = env->LockFile(dir + "/LOCK", &lock); !s.ok()) return s;
  const absl::Cleanup unlock = [&] { env->UnlockFile(lock).PermitUncheckedError(); };
  std::vector<rocksdb::LiveFileMetaData> files, lost;
  PeekTableFiles(env, dir, &files).IgnoreError();  // Opening the database reports that.
  if (rocksdb::Status s = CheckManifestIsCurrent(env, dir, files); !s.ok()) return s;
  for (const rocksdb::LiveFileMetaData& file : files) {
    rocksdb::Status s = TryOpenTable(env, dir + "/" + file.relative_filename, file);
    if (s.ok()) continue;
    // No other store has this one's own records.
    if (!s.IsCorruption() || file.column_family_name == CfName(Cf::kRaft)) return s;
    suspects->Add(file.relative_filename, s.ToString());
    lost.push_back(file);
  }
  for (const rocksdb::LiveFileMetaData& file : lost) {
    rocksdb::Status s = ReplaceTable(env, file, dir + "/" + file.relative_filename);
    if (!s.ok()) return s;
  }
  return rocksdb::Status::OK();
}

bool HasDamageMarks(rocksdb::Env* env, const std::string& dir) {
  std::vector<std::string> names;
  env->GetChildren(dir, &names).PermitUncheckedError();
  return std::ranges::any_of(names, [](const auto& n) { return n.ends_with(kDamageMarkSuffix); });
}

}  // namespace

rocksdb::Status OpenDespiteLostTables(const std::string& dir, rocksdb::DBOptions* options,
                                      SuspectFiles* suspects,
                                      absl::FunctionRef<rocksdb::Status()> open) {
  rocksdb::Status first;
  if (!HasDamageMarks(options->env, dir)) {
    first = open();
    if (!first.IsCorruption() && !first.IsPathNotFound()) return first;
  }
  if (rocksdb::Status s = ReplaceLostTables(options->env, dir, suspects); !s.ok()) return s;
  if (!first.ok() && suspects->List().empty()) return first;
  options->verify_sst_unique_id_in_manifest = suspects->List().empty();
  return open();
}

}  // namespace tikv::engine
