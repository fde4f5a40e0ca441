#include "lib/engine/rocks/portable_table.h"

#include <rocksdb/file_system.h>
#include <rocksdb/sst_file_reader.h>
#include <rocksdb/table.h>

#include "lib/base/bytes.h"
#include "lib/base/status.h"
#include "lib/engine/rocks/env.h"
#include "lib/engine/rocks/iterator.h"
#include "lib/engine/rocks/sst_writer.h"
#include "lib/engine/rocks/status.h"
#include "lib/env/file_system.h"

namespace tikv::engine {
namespace {

class LentFile final : public rocksdb::FSRandomAccessFile {
 public:
  explicit LentFile(const File* file) : file_(file) {}

  rocksdb::IOStatus Read(uint64_t offset, size_t n, const rocksdb::IOOptions&,
                         rocksdb::Slice* result, char* scratch,
                         rocksdb::IODebugContext*) const override {
    const absl::StatusOr<size_t> read = file_->ReadAt(offset, scratch, n);
    if (!read.ok()) return rocksdb::IOStatus::IOError(ToSlice(Message(read.status())));
    *result = rocksdb::Slice(scratch, *read);
    return {};
  }

 private:
  const File* const file_;
};

// Every path is the one file.
class LentFileSystem final : public rocksdb::FileSystemWrapper {
 public:
  LentFileSystem(const File* file, uint64_t size)
      : FileSystemWrapper(rocksdb::FileSystem::Default()), file_(file), size_(size) {}

  const char* Name() const override { return "tikv.LentFileSystem"; }
  rocksdb::IOStatus NewRandomAccessFile(const std::string&, const rocksdb::FileOptions&,
                                        std::unique_ptr<rocksdb::FSRandomAccessFile>* file,
                                        rocksdb::IODebugContext*) override {
    *file = std::make_unique<LentFile>(file_);
    return {};
  }
  rocksdb::IOStatus GetFileSize(const std::string&, const rocksdb::IOOptions&, uint64_t* size,
                                rocksdb::IODebugContext*) override {
    *size = size_;
    return {};
  }

 private:
  const File* const file_;
  const uint64_t size_;
};

rocksdb::Options PortableOptions(rocksdb::Env* env) {
  rocksdb::BlockBasedTableOptions table;
  table.format_version = 2;  // As TiKV writes them, with this checksum.
  table.checksum = rocksdb::kCRC32c;
  table.block_size = 64 << 10;
  table.no_block_cache = true;
  rocksdb::Options options = OptionsWith(env);
  options.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
  return options;
}

// No checksum covers the footer, and RocksDB allocates as much as the two block handles in it say.
// Under a format version below 2, it would also misread the sizes of compressed blocks.
absl::Status CheckFooter(const File& file, uint64_t size) {
  constexpr size_t kFooterBytes = 53, kVersionAt = 41, kMagicAt = 45;
  constexpr uint64_t kBlockBasedMagic = 0x88e241b785f4cff7;
  std::string footer(kFooterBytes, '\0');
  if (size < kFooterBytes) return DataLoss("it is too short for a table file");
  RETURN_IF_ERROR(file.ReadAt(size - kFooterBytes, footer.data(), kFooterBytes).status());
  std::string_view handles = std::string_view(footer).substr(1);
  const uint32_t version = GetLittle32(std::string_view(footer).substr(kVersionAt));
  bool valid = footer.front() != rocksdb::kNoChecksum && version >= 2 && version <= 5 &&
               GetLittle64(std::string_view(footer).substr(kMagicAt)) == kBlockBasedMagic;
  for (int i = 0; i < 4; ++i) valid = valid && GetVarint(&handles).value_or(size) < size;
  return valid ? absl::OkStatus()
               : DataLoss(
                     "it does not end like a table file: it is truncated or damaged, or the "
                     "encryption key is wrong");
}

}  // namespace

std::unique_ptr<SstWriter> NewPortableTable(TableCompression compression, int level,
                                            ByteSink sink) {
  rocksdb::Options options = PortableOptions(rocksdb::Env::Default());
  options.compression = rocksdb::kZSTD;
  if (compression == TableCompression::kLz4) options.compression = rocksdb::kLZ4Compression;
  if (compression == TableCompression::kSnappy) options.compression = rocksdb::kSnappyCompression;
  if (level != 0) options.compression_opts.level = level;
  return NewStreamSstWriter(std::move(options), nullptr, std::move(sink));
}

absl::Status ScanPortableTable(const File& file, PairVisitor visit) try {
  ASSIGN_OR_RETURN(const uint64_t size, file.Size());
  RETURN_IF_ERROR(CheckFooter(file, size));
  const auto env = rocksdb::NewCompositeEnv(std::make_shared<LentFileSystem>(&file, size));
  rocksdb::SstFileReader reader(PortableOptions(env.get()));
  RETURN_IF_ERROR(FromRocks(reader.Open("the file"), "open"));
  const std::unique_ptr<rocksdb::Iterator> it(reader.NewIterator({}));
  for (it->SeekToFirst(); it->Valid(); it->Next()) {
    ASSIGN_OR_RETURN(const bool more, visit(ToView(it->key()), ToView(it->value())));
    if (!more) break;
  }
  return FromRocks(it->status(), "read");
} catch (const std::bad_alloc&) {
  return DataLoss("it has a block that is too large for memory");
}

}  // namespace tikv::engine
