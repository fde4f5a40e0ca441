#include "lib/engine/rocks/summarized_files.h"

#include <rocksdb/sst_file_reader.h>

#include <map>

#include "lib/base/status.h"
#include "lib/engine/rocks/env.h"
#include "lib/engine/rocks/iterator.h"
#include "lib/engine/rocks/properties.h"
#include "lib/engine/rocks/status.h"

namespace tikv::engine {
namespace {

constexpr char kSummaryProperty[] = "tikv.summary";

// A table filter sees only a file's properties, which do not have its name.
std::string TableFileId(const rocksdb::TableProperties& properties) {
  if (properties.db_session_id.empty()) return "";
  return fmt::format("{}/{}", properties.db_session_id, properties.orig_file_number);
}

class SummaryCollector final : public rocksdb::TablePropertiesCollector {
 public:
  explicit SummaryCollector(std::unique_ptr<FileSummarizer> summarizer)
      : summarizer_(std::move(summarizer)) {}

  rocksdb::Status AddUserKey(const rocksdb::Slice& key, const rocksdb::Slice& value,
                             rocksdb::EntryType type, rocksdb::SequenceNumber, uint64_t) override {
    if (type == rocksdb::kEntryPut) summarizer_->Add(ToView(key), ToView(value));
    if (type == rocksdb::kEntryBlobIndex) summarizer_->Add(ToView(key), "");
    return rocksdb::Status::OK();
  }
  rocksdb::Status Finish(rocksdb::UserCollectedProperties* properties) override {
    if (!summary_) summary_ = summarizer_->Finish();
    properties->emplace(kSummaryProperty, *summary_);
    return rocksdb::Status::OK();
  }
  rocksdb::UserCollectedProperties GetReadableProperties() const override { return {}; }
  const char* Name() const override { return "tikv.SummaryCollector"; }

 private:
  const std::unique_ptr<FileSummarizer> summarizer_;
  std::optional<std::string> summary_;  // RocksDB may ask twice.
};

class SummarizedFiles final : public TableFiles {
 public:
  SummarizedFiles(rocksdb::DB* db, const Handles& handles, SummarizerFactory summarizer,
                  Activity* activity, SuspectFiles* suspects)
      : db_(db),
        cf_(handles[static_cast<size_t>(Cf::kWrite)]),
        locks_(handles[static_cast<size_t>(Cf::kLock)]),
        summarizer_(std::move(summarizer)),
        activity_(activity),
        suspects_(suspects) {}

  absl::StatusOr<bool> Flush() override;
  absl::StatusOr<std::vector<TableFile>> List() override;
  absl::Status Summarize(TableFile* file) override;
  std::unique_ptr<Iterator> NewIterator(
      IteratorOptions options, std::shared_ptr<const std::set<std::string>> skipped) override {
    return NewRocksIterator(db_, cf_, nullptr, std::move(options), activity_, suspects_,
                            [skipped = std::move(skipped)](const rocksdb::TableProperties& table) {
                              const std::string id = TableFileId(table);
                              return id.empty() || !skipped->contains(id);
                            });
  }

 private:
  absl::StatusOr<TableFile> Describe(std::string path, const rocksdb::SstFileMetaData& meta);

  rocksdb::DB* const db_;
  rocksdb::ColumnFamilyHandle* const cf_;
  rocksdb::ColumnFamilyHandle* const locks_;
  const SummarizerFactory summarizer_;
  Activity* const activity_;
  SuspectFiles* const suspects_;
  std::map<std::string, TableFile> known_;  // The last list, by path.
};

absl::StatusOr<bool> SummarizedFiles::Flush() {
  using Properties = rocksdb::DB::Properties;
  uint64_t active = 0, immutable = 0;
  db_->GetIntProperty(cf_, Properties::kNumEntriesActiveMemTable, &active);
  db_->GetIntProperty(cf_, Properties::kNumEntriesImmMemTables, &immutable);
  if (active + immutable == 0) return true;
  if (db_->GetOptions(cf_).disable_auto_compactions) return false;
  // Each new record has left a dead lock in memory, which the next scan for locks would step over.
  std::vector<rocksdb::ColumnFamilyHandle*> families = {cf_};
  if (!db_->GetOptions(locks_).disable_auto_compactions) families.push_back(locks_);
  RETURN_IF_ERROR(FromRocks(db_->Flush(rocksdb::FlushOptions(), families), "flush"));
  return true;
}

absl::StatusOr<std::vector<TableFile>> SummarizedFiles::List() {
  rocksdb::ColumnFamilyMetaData family;
  db_->GetColumnFamilyMetaData(cf_, &family);
  std::vector<TableFile> files;
  for (const rocksdb::LevelMetaData& level : family.levels) {
    for (const rocksdb::SstFileMetaData& meta : level.files) {
      std::string path = meta.directory + "/" + meta.relative_filename;
      if (const auto known = known_.find(path); known != known_.end()) {
        files.push_back(known->second);
      } else {
        ASSIGN_OR_RETURN(files.emplace_back(), Describe(std::move(path), meta));
      }
    }
  }
  known_.clear();
  for (const TableFile& file : files) known_.emplace(file.path, file);
  return files;
}

absl::StatusOr<TableFile> SummarizedFiles::Describe(std::string path,
                                                    const rocksdb::SstFileMetaData& meta) {
  ASSIGN_OR_RETURN(const auto properties, ReadTableProperties(db_->GetEnv(), path));
  TableFile file{
      .path = std::move(path), .first_key = meta.smallestkey, .last_key = meta.largestkey};
  if (properties == nullptr) return file;
  file.id = TableFileId(*properties);
  const auto summary = properties->user_collected_properties.find(kSummaryProperty);
  if (summary != properties->user_collected_properties.end()) file.summary = summary->second;
  return file;
}

absl::Status SummarizedFiles::Summarize(TableFile* file) {
  rocksdb::SstFileReader reader(OptionsWith(db_->GetEnv()));
  const rocksdb::Status opened = reader.Open(file->path);
  if (opened.IsPathNotFound()) return absl::OkStatus();
  RETURN_IF_ERROR(FromRocks(opened, "read " + file->path));
  rocksdb::ReadOptions read;
  read.total_order_seek = true;
  read.fill_cache = false;
  const std::unique_ptr<rocksdb::Iterator> it(reader.NewIterator(read));
  const std::unique_ptr<FileSummarizer> summarizer = summarizer_();
  for (it->SeekToFirst(); it->Valid(); it->Next()) {
    summarizer->Add(ToView(it->key()), ToView(it->value()));
  }
  RETURN_IF_ERROR(FromRocks(it->status(), "read " + file->path));
  file->summary = summarizer->Finish();
  known_[file->path] = *file;
  return absl::OkStatus();
}

}  // namespace

rocksdb::TablePropertiesCollector* NewSummaryCollector(const SummarizerFactory& summarizer) {
  return new SummaryCollector(summarizer());
}

std::unique_ptr<TableFiles> NewSummarizedFiles(rocksdb::DB* db, const Handles& handles,
                                               SummarizerFactory summarizer, Activity* activity,
                                               SuspectFiles* suspects) {
  return std::make_unique<SummarizedFiles>(db, handles, std::move(summarizer), activity, suspects);
}

bool NeedsTable(const SummaryFilter& filter, const rocksdb::TableProperties& table) {
  const auto summary = table.user_collected_properties.find(kSummaryProperty);
  return table.num_range_deletions > 0 || summary == table.user_collected_properties.end() ||
         filter(summary->second);
}

}  // namespace tikv::engine
