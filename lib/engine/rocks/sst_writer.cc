#include "lib/engine/rocks/sst_writer.h"

#include <rocksdb/file_system.h>
#include <rocksdb/sst_file_writer.h>

#include "lib/base/check.h"
#include "lib/base/status.h"
#include "lib/engine/rocks/iterator.h"
#include "lib/engine/rocks/status.h"

namespace tikv::engine {
namespace {

// A file that reached the disk only when it is finished would hold up the Raft log's syncs.
rocksdb::EnvOptions SteadyWrites() {
  rocksdb::EnvOptions options;
  options.writable_file_max_buffer_size = 128 << 10;
  options.bytes_per_sync = 256 << 10;
  return options;
}

class RocksSstWriter final : public SstWriter {
 public:
  RocksSstWriter(const rocksdb::Options& options, rocksdb::ColumnFamilyHandle* cf,
                 std::unique_ptr<rocksdb::Env> env)
      : env_(std::move(env)),
        writer_(SteadyWrites(), options, cf, /*invalidate_page_cache=*/false) {}

  absl::Status Open(const std::string& path) {
    return FromRocks(writer_.Open(path), "create sst " + path);
  }
  absl::Status Put(std::string_view key, std::string_view value) override {
    return Added(writer_.Put(ToSlice(key), ToSlice(value)));
  }
  absl::Status Delete(std::string_view key) override { return Added(writer_.Delete(ToSlice(key))); }
  uint64_t byte_size() const override {
    return const_cast<rocksdb::SstFileWriter&>(writer_).FileSize();  // Lacks a const.
  }
  uint64_t entries() const override { return entries_; }
  absl::Status Finish() override {
    if (entries_ == 0) return FailedPrecondition("an sst file needs at least one entry");
    return FromRocks(writer_.Finish(), "finish sst");
  }

 private:
  absl::Status Added(const rocksdb::Status& s) {
    if (s.ok()) ++entries_;
    return FromRocks(s, "write sst");
  }

  const std::unique_ptr<rocksdb::Env> env_;  // Null if the options have the engine's.
  rocksdb::SstFileWriter writer_;
  uint64_t entries_ = 0;
};

class SinkFile final : public rocksdb::FSWritableFile {
 public:
  explicit SinkFile(ByteSink sink) : sink_(std::move(sink)) {}

  using FSWritableFile::Append;
  rocksdb::IOStatus Append(const rocksdb::Slice& data, const rocksdb::IOOptions&,
                           rocksdb::IODebugContext*) override {
    size_ += data.size();
    const absl::Status s = sink_(ToView(data));
    return s.ok() ? rocksdb::IOStatus() : rocksdb::IOStatus::IOError(ToSlice(Message(s)));
  }
  uint64_t GetFileSize(const rocksdb::IOOptions&, rocksdb::IODebugContext*) override {
    return size_;
  }
  rocksdb::IOStatus Close(const rocksdb::IOOptions&, rocksdb::IODebugContext*) override {
    return {};
  }
  rocksdb::IOStatus Flush(const rocksdb::IOOptions&, rocksdb::IODebugContext*) override {
    return {};
  }
  rocksdb::IOStatus Sync(const rocksdb::IOOptions&, rocksdb::IODebugContext*) override {
    return {};
  }

 private:
  const ByteSink sink_;
  uint64_t size_ = 0;
};

class SinkFileSystem final : public rocksdb::FileSystemWrapper {
 public:
  explicit SinkFileSystem(ByteSink sink)
      : FileSystemWrapper(rocksdb::FileSystem::Default()), sink_(std::move(sink)) {}

  const char* Name() const override { return "tikv.SinkFileSystem"; }
  rocksdb::IOStatus NewWritableFile(const std::string&, const rocksdb::FileOptions&,
                                    std::unique_ptr<rocksdb::FSWritableFile>* file,
                                    rocksdb::IODebugContext*) override {
    *file = std::make_unique<SinkFile>(sink_);
    return {};
  }
  // A writer that fails removes its file.
  rocksdb::IOStatus DeleteFile(const std::string&, const rocksdb::IOOptions&,
                               rocksdb::IODebugContext*) override {
    return {};
  }

 private:
  const ByteSink sink_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<SstWriter>> NewFileSstWriter(const rocksdb::Options& options,
                                                            rocksdb::ColumnFamilyHandle* cf,
                                                            const std::string& path) {
  auto writer = std::make_unique<RocksSstWriter>(options, cf, nullptr);
  RETURN_IF_ERROR(writer->Open(path));
  return writer;
}

std::unique_ptr<SstWriter> NewStreamSstWriter(rocksdb::Options options,
                                              rocksdb::ColumnFamilyHandle* cf, ByteSink sink) {
  auto env = rocksdb::NewCompositeEnv(std::make_shared<SinkFileSystem>(std::move(sink)));
  options.env = env.get();
  auto writer = std::make_unique<RocksSstWriter>(options, cf, std::move(env));
  CHECK_OK(writer->Open("stream"));
  return writer;
}

}  // namespace tikv::engine
