// A test fixture: RocksDB in a temporary folder, with helpers that make and inspect table files.
#pragma once

#include <fmt/format.h>
#include <gtest/gtest.h>
#include <stdlib.h>

#include <algorithm>
#include <filesystem>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/check.h"
#include "lib/engine/rocks/rocks_engine.h"

namespace tikv::engine {

// Uses the default column family, with files so small that a few hundred KB make dozens of them.
class TableFilesFixture : public ::testing::Test {
 protected:
  static constexpr Cf kCf = Cf::kDefault;

  TableFilesFixture() {
    std::string pattern = ::testing::TempDir() + "rocks-XXXXXX";
    root_ = mkdtemp(pattern.data());
    options_.dir = root_ + "/db";
    cf_options().target_file_bytes = 16 << 10;
    cf_options().block_bytes = 2 << 10;
  }
  ~TableFilesFixture() override {
    db_.reset();
    std::filesystem::remove_all(root_);
  }

  RocksCfOptions& cf_options() { return options_.cf[static_cast<size_t>(kCf)]; }

  // Opens or reopens, with empty caches.
  void Open() {
    db_.reset();
    auto opened = OpenRocksEngine(options_);
    CHECK_OK(opened);
    db_ = *std::move(opened);
  }

  static std::string Key(int i) { return fmt::format("k{:06}", i); }
  // About 200 bytes that name their key and compress poorly.
  static std::string Value(int i) {
    std::string value = Key(i);
    for (uint64_t x = static_cast<uint64_t>(i) + 1; value.size() < 200;) {
      x = x * 6364136223846793005u + 1442695040888963407u;
      value += static_cast<char>(x >> 56);
    }
    return value;
  }

  void Write(WriteBatch batch) { CHECK_OK(db_->Write(&batch)); }
  void PutRange(int begin, int end, int step = 1) {
    WriteBatch batch;
    for (int i = begin; i < end; i += step) batch.Put(kCf, Key(i), Value(i));
    Write(std::move(batch));
  }
  void DeleteEach(int begin, int end, int step = 1) {
    WriteBatch batch;
    for (int i = begin; i < end; i += step) batch.Delete(kCf, Key(i));
    Write(std::move(batch));
  }
  void DeleteRange(int begin, int end) {
    WriteBatch batch;
    batch.DeleteRange(kCf, Key(begin), Key(end));
    Write(std::move(batch));
  }
  // Writes the keys 0 to `count` - 1 into files of the last level.
  void Fill(int count) {
    PutRange(0, count);
    CHECK_OK(db_->Flush());
    PutRange(0, 1);  // A lone file would be moved down whole.
    CHECK_OK(db_->CompactRange(kCf, "", ""));
  }

  // The keys that a scan returns before it ends or fails.
  struct ScanResult {
    std::vector<std::string> keys;
    absl::Status status;
  };
  ScanResult Scan(IteratorOptions options = {}, bool reverse = false) const {
    ScanResult result;
    const auto it = db_->NewIterator(kCf, std::move(options));
    for (reverse ? it->SeekToLast() : it->SeekToFirst(); it->Valid();
         reverse ? it->Prev() : it->Next()) {
      result.keys.emplace_back(it->key());
    }
    result.status = it->status();
    return result;
  }

  uint64_t Stat(std::string_view name) const {
    for (const auto& [found, value] : db_->Stats()) {
      if (found == name) return value;
    }
    return 0;
  }
  // Paths, oldest first.
  std::vector<std::string> TableFiles() const { return FilesWith(".sst"); }
  std::vector<std::string> FilesWith(std::string_view extension) const {
    std::vector<std::string> paths;
    for (const auto& file : std::filesystem::directory_iterator(options_.dir)) {
      if (file.path().extension() == extension) paths.push_back(file.path());
    }
    std::ranges::sort(paths);
    return paths;
  }

  std::string root_;
  RocksOptions options_;
  std::unique_ptr<RocksKvEngine> db_;
};

}  // namespace tikv::engine
