#include "lib/engine/conformance/bodies.h"

#include <stdlib.h>

#include <filesystem>

#include "lib/base/check.h"
#include "lib/engine/mem/mem_engine.h"
#include "lib/engine/rocks/rocks_engine.h"

namespace tikv::engine {

Body::Body(std::string kind, bool small_files) : kind_(std::move(kind)), small_files_(small_files) {
  std::string pattern = std::filesystem::temp_directory_path() / "engine-XXXXXX";
  dir_ = mkdtemp(pattern.data());
  if (kind_ == "mem") {
    engine_ = NewMemEngine(&fs_);
  } else {
    Reopen();
  }
}

void Body::Reopen() {
  CHECK(kind_ != "mem");
  engine_.reset();
  if (kind_ == "files") {
    auto engine = OpenMemEngine(&fs_, FilePath("db"));
    CHECK_OK(engine);
    engine_ = *std::move(engine);
  } else {
    RocksOptions options;
    options.dir = FilePath("db");
    options.row_cache_ratio = 0.25;
    options.snapshot_patience = {};  // Tests hold them on the calling thread.
    if (small_files_) {
      options.max_open_files = 20;
      options.block_cache_bytes = 256 << 10;
      for (RocksCfOptions& cf : options.cf) {
        cf.block_bytes = 256;
        cf.target_file_bytes = 2 << 10;
      }
    }
    auto engine = OpenRocksEngine(options);
    CHECK_OK(engine);
    engine_ = *std::move(engine);
  }
}

Body::~Body() {
  engine_.reset();
  CHECK_OK(RemoveAll(&fs_, dir_));
}

namespace {

void Add(const Iterator& it, std::string* out) {
  if (!out->empty()) *out += ' ';
  out->append(it.key()).append("=").append(it.value());
}

}  // namespace

std::string Contents(const Reader& reader, Cf cf, const IteratorOptions& options) {
  std::string out;
  auto it = reader.NewIterator(cf, options);
  for (it->SeekToFirst(); it->Valid(); it->Next()) Add(*it, &out);
  CHECK_OK(it->status());
  return out;
}

std::string ContentsReversed(const Reader& reader, Cf cf, const IteratorOptions& options) {
  std::string out;
  auto it = reader.NewIterator(cf, options);
  for (it->SeekToLast(); it->Valid(); it->Prev()) Add(*it, &out);
  CHECK_OK(it->status());
  return out;
}

}  // namespace tikv::engine
