#include "server/backup/file_writer.h"

#include <absl/strings/ascii.h>

#include "lib/base/bytes.h"
#include "lib/base/check.h"
#include "lib/base/status.h"
#include "lib/engine/rocks/portable_table.h"

namespace tikv::server {
namespace {

engine::TableCompression CompressionOf(const backup::BackupRequest& request) {
  if (request.compression_type() == backup::LZ4) return engine::TableCompression::kLz4;
  return request.compression_type() == backup::SNAPPY ? engine::TableCompression::kSnappy
                                                      : engine::TableCompression::kZstd;
}

}  // namespace

// One file on its way through compression, encryption, SHA-256 and the rate limit.
class BackupFileWriter::Table {
 public:
  explicit Table(const BackupOutput* output) : output_(*output) {}
  ~Table() { upload_status_ = absl::CancelledError(); }

  absl::Status Open() {
    if (output_.store == nullptr) return absl::OkStatus();
    const std::string iv = encryption::SecureRandom(encryption::kIvBytes);
    ASSIGN_OR_RETURN(cipher_, FileCipher(output_.request->cipher_info(), iv));
    if (cipher_) file.set_cipher_iv(iv);
    ASSIGN_OR_RETURN(object_, output_.store->Create(file.name()));
    writer_ = engine::NewPortableTable(CompressionOf(*output_.request),
                                       output_.request->compression_level(),
                                       [this](std::string_view bytes) {
                                         if (upload_status_.ok()) upload_status_ = Upload(bytes);
                                         return upload_status_;
                                       });
    return absl::OkStatus();
  }

  absl::Status Put(std::string_view key, std::string_view value) {
    return writer_ == nullptr ? absl::OkStatus() : Cause(writer_->Put(key, value));
  }

  absl::Status Finish() {
    file.set_crc64xor(digest.crc64_xor);
    file.set_total_kvs(digest.pairs);
    file.set_total_bytes(digest.bytes);
    if (writer_ == nullptr) return absl::OkStatus();
    RETURN_IF_ERROR(Cause(writer_->Finish()));
    file.set_sha256(hash_.Finish());
    return object_->Commit();
  }

  backup::File file;
  RawDigest digest;

 private:
  // RocksDB does not keep the code of the sink's error.
  absl::Status Cause(const absl::Status& status) const {
    return upload_status_.ok() ? status : upload_status_;
  }

  absl::Status Upload(std::string_view bytes) {
    RETURN_IF_ERROR(output_.limiter->Wait(bytes.size(), output_.cancelled));
    if (cipher_) {
      encrypted_.resize(bytes.size());
      cipher_->Apply(file.size(), bytes, encrypted_.data());
      bytes = encrypted_;
    }
    hash_.Add(bytes);
    file.set_size(file.size() + bytes.size());
    return object_->Append(bytes);
  }

  const BackupOutput& output_;
  std::optional<encryption::KeyStream> cipher_;
  std::string encrypted_;
  encryption::Sha256 hash_;
  absl::Status upload_status_;
  std::unique_ptr<objstore::ObjectWriter> object_;
  std::unique_ptr<engine::SstWriter> writer_;  // Last: its destructor calls the sink.
};

BackupFileWriter::BackupFileWriter(const BackupOutput* output, std::string name_prefix,
                                   std::string start_key)
    : output_(*output), name_prefix_(std::move(name_prefix)), start_key_(std::move(start_key)) {}

BackupFileWriter::~BackupFileWriter() = default;

absl::Status BackupFileWriter::BeginKey(std::string_view user_key) {
  if (++keys_ % 1024 == 0 && output_.cancelled()) return Cancelled("interrupted");
  return open_bytes_ < output_.max_file_bytes ? absl::OkStatus() : CloseFiles(user_key);
}

absl::Status BackupFileWriter::Add(engine::Cf cf, std::string_view data_key,
                                   std::string_view value) {
  std::unique_ptr<Table>& table = open_[static_cast<size_t>(cf)];
  if (table == nullptr) {
    table = std::make_unique<Table>(&output_);
    if (name_.empty()) {
      // Upstream has a hash of the start key here, which two requests in one millisecond would
      // share.
      name_ = fmt::format("{}_{}_{}", name_prefix_,
                          absl::AsciiStrToLower(Hex(encryption::SecureRandom(16))),
                          output_.clock->Wall().millis());
    }
    table->file.set_cf(std::string(engine::CfName(cf)));
    table->file.set_name(fmt::format("{}_{}.sst", name_, engine::CfName(cf)));
    RETURN_IF_ERROR(table->Open());
  }
  open_bytes_ += data_key.size() + value.size();
  return table->Put(data_key, value);
}

RawDigest& BackupFileWriter::digest(engine::Cf cf) {
  CHECK(open_[static_cast<size_t>(cf)] != nullptr);
  return open_[static_cast<size_t>(cf)]->digest;
}

void BackupFileWriter::NoteChange(std::string_view user_key, std::optional<std::string_view> before,
                                  std::optional<std::string_view> after) {
  Table* table = open_[static_cast<size_t>(engine::Cf::kWrite)].get();
  CHECK(table != nullptr);
  RawDigest removed, added;
  if (before) removed.Add(user_key, *before);
  if (after) added.Add(user_key, *after);
  if (table->file.table_metas().empty()) table->file.add_table_metas();
  backup::TableMeta& change = *table->file.mutable_table_metas(0);
  change.set_crc64xor(change.crc64xor() ^ added.crc64_xor ^ removed.crc64_xor);
  change.set_total_kvs(change.total_kvs() + added.pairs - removed.pairs);
  change.set_total_bytes(change.total_bytes() + added.bytes - removed.bytes);
}

absl::Status BackupFileWriter::CloseFiles(std::string_view end_key) {
  for (std::unique_ptr<Table>& table : open_) {
    if (table == nullptr) continue;
    RETURN_IF_ERROR(table->Finish());
    backup::File& file = files_.emplace_back(std::move(table->file));
    file.set_start_key(start_key_);
    file.set_end_key(std::string(end_key));
    file.set_start_version(output_.request->start_version());
    file.set_end_version(output_.request->end_version());
    table = nullptr;
  }
  start_key_ = end_key;
  name_.clear();
  open_bytes_ = 0;
  return absl::OkStatus();
}

absl::StatusOr<std::vector<backup::File>> BackupFileWriter::Finish(std::string_view end_key) {
  RETURN_IF_ERROR(CloseFiles(end_key));
  return std::move(files_);
}

}  // namespace tikv::server
