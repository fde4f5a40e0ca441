#include "server/backup/value_references.h"

#include "lib/base/bytes.h"
#include "lib/base/status.h"
#include "server/importer/import_writer.h"

namespace tikv::server {
namespace {

absl::StatusOr<std::string> ReferencesName(import_sstpb::SSTMeta meta) {
  meta.set_cf_name(std::string(engine::CfName(engine::Cf::kWrite)));
  ASSIGN_OR_RETURN(const std::string records, DownloadedName(meta));
  return records + ".references";
}

absl::Status ReferencesLost(const absl::Status& why) {
  return Unavailable("its write file must be downloaded first: {}", Message(why));
}

}  // namespace

absl::StatusOr<ValueReferences> ValueReferences::Create(StagingArea* staging,
                                                        const import_sstpb::SSTMeta& meta) {
  ASSIGN_OR_RETURN(const std::string name, ReferencesName(meta));
  ASSIGN_OR_RETURN(auto file, staging->Create(name));
  return ValueReferences(std::move(file));
}

absl::Status ValueReferences::Add(std::string_view key) {
  constexpr size_t kChunkBytes = 64 << 10;
  PutVarint(&chunk_, key.size());
  chunk_.append(key);
  return chunk_.size() < kChunkBytes ? absl::OkStatus() : file_->Append(std::exchange(chunk_, {}));
}

absl::Status ValueReferences::Seal() {
  if (!chunk_.empty()) RETURN_IF_ERROR(file_->Append(chunk_));
  return file_->Seal({});
}

absl::StatusOr<ValueReferences> ValueReferences::Open(StagingArea* staging,
                                                      const import_sstpb::SSTMeta& meta) {
  ASSIGN_OR_RETURN(const std::string name, ReferencesName(meta));
  auto file = staging->Open(name);
  if (!file.ok()) return ReferencesLost(file.status());
  (*file)->Rewind();
  ValueReferences references(*std::move(file));
  RETURN_IF_ERROR(references.Next());
  return references;
}

absl::Status ValueReferences::Next() {
  if (offset_ == chunk_.size()) {
    auto chunks = file_->Peek(0);
    if (!chunks.ok()) return ReferencesLost(chunks.status());
    file_->Consume();
    chunk_ = chunks->empty() ? "" : std::move(chunks->front());
    offset_ = 0;
  }
  std::string_view rest = std::string_view(chunk_).substr(offset_);
  const uint64_t size = GetVarint(&rest).value_or(0);
  key_ = rest.substr(0, size);
  offset_ = chunk_.size() - rest.size() + key_.size();
  return absl::OkStatus();
}

}  // namespace tikv::server
