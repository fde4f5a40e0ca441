#include "lib/objstore/s3_store.h"

#include <absl/strings/escaping.h>
#include <absl/strings/numbers.h>
#include <openssl/evp.h>

#include <pugixml.hpp>
#include <sstream>

#include "lib/base/status.h"

namespace tikv::objstore {
namespace {

// Of an upload's parts and of ranged reads.  S3 wants at least 5 MiB, and at most 10,000 parts.
constexpr size_t kPartBytes = 8 << 20;

// Object Lock demands a checksum, and this is the one that all services know.  It is left out where
// OpenSSL offers no MD5; the signature covers the body in any case.
AwsRequest WithChecksum(AwsRequest request) {
  std::string digest(16, '\0');
  if (EVP_Digest(request.body.data(), request.body.size(),
                 reinterpret_cast<unsigned char*>(digest.data()), nullptr, EVP_md5(),
                 nullptr) == 1) {
    request.headers["content-md5"] = absl::Base64Escape(digest);
  }
  return request;
}

std::map<std::string, std::string> NewObjectHeaders(const backup::S3& settings,
                                                    const std::string& storage_class) {
  return {{"x-amz-acl", settings.acl()},
          {"x-amz-storage-class", storage_class},
          {"x-amz-server-side-encryption", settings.sse()},
          {"x-amz-server-side-encryption-aws-kms-key-id", settings.sse_kms_key_id()}};
}

// One request for a small object, and a multipart upload for a large one.
class S3Writer final : public ObjectWriter {
 public:
  S3Writer(S3Client* client, std::string key)
      : client_(client),
        key_(std::move(key)),
        headers_(NewObjectHeaders(client->settings(), client->settings().storage_class())) {}
  ~S3Writer() override {
    if (!upload_.empty()) client_->CleanUp({"DELETE", key_, {{"uploadId", upload_}}});
  }

  absl::Status Append(std::string_view bytes) override {
    while (!bytes.empty()) {
      if (buffer_.size() == kPartBytes) RETURN_IF_ERROR(UploadPart());
      const std::string_view piece = bytes.substr(0, kPartBytes - buffer_.size());
      buffer_.append(piece);
      bytes.remove_prefix(piece.size());
    }
    return absl::OkStatus();
  }

  absl::Status Commit() override {
    if (upload_.empty())
      return client_->Call(WithChecksum({"PUT", key_, {}, headers_, buffer_})).status();
    RETURN_IF_ERROR(UploadPart());
    std::ostringstream list;
    completion_.save(list, "", pugi::format_raw);
    const AwsRequest request{"POST",
                             key_,
                             {{"uploadId", upload_}},
                             {{"content-type", "application/xml"}},
                             list.view(),
                             "CompleteMultipartUploadResult"};
    RETURN_IF_ERROR(client_->Call(request).status());
    upload_.clear();
    return absl::OkStatus();
  }

 private:
  absl::Status BeginUpload() {
    ASSIGN_OR_RETURN(const auto begun,
                     client_->Call({"POST", key_, {{"uploads", ""}}, headers_, "", "UploadId"}));
    upload_ = XmlText(begun.body, "UploadId");
    if (upload_.empty()) return Unavailable("the S3 server gave no upload id for {}", key_);
    completion_.append_child("CompleteMultipartUpload");
    return absl::OkStatus();
  }

  absl::Status UploadPart() {
    if (upload_.empty()) RETURN_IF_ERROR(BeginUpload());
    const AwsRequest request{"PUT",
                             key_,
                             {{"partNumber", std::to_string(++parts_)}, {"uploadId", upload_}},
                             {},
                             buffer_};
    ASSIGN_OR_RETURN(const auto stored, client_->Call(WithChecksum(request)));
    pugi::xml_node part = completion_.first_child().append_child("Part");
    part.append_child("PartNumber").text().set(parts_);
    part.append_child("ETag").text().set(
        std::string(http::FindHeader(stored.headers, "etag").value_or("")).c_str());
    buffer_.clear();
    return absl::OkStatus();
  }

  S3Client* const client_;
  const std::string key_;
  const std::map<std::string, std::string> headers_;
  std::string buffer_;
  std::string upload_;  // Its id, while it is neither completed nor aborted.
  int parts_ = 0;
  pugi::xml_document completion_;
};

class S3Store final : public ObjectStore {
 public:
  explicit S3Store(std::unique_ptr<S3Client> client)
      : client_(std::move(client)),
        prefix_(client_->settings().prefix().empty() ? "" : client_->settings().prefix() + "/") {}

  absl::StatusOr<std::unique_ptr<ObjectWriter>> Create(const std::string& name) override {
    RETURN_IF_ERROR(CheckName(name));
    return std::make_unique<S3Writer>(client_.get(), prefix_ + name);
  }

  absl::Status Put(const std::string& name, std::string_view bytes) override {
    RETURN_IF_ERROR(CheckName(name));
    const AwsRequest request{
        "PUT", prefix_ + name, {}, NewObjectHeaders(client_->settings(), ""), bytes};
    return client_->Call(WithChecksum(request)).status();
  }

  absl::Status PutIfAbsent(const std::string& name, std::string_view bytes) override {
    RETURN_IF_ERROR(CheckName(name));
    AwsRequest request{"PUT", prefix_ + name, {}, NewObjectHeaders(client_->settings(), ""), bytes};
    request.headers["if-none-match"] = "*";
    const absl::Status put = client_->Call(WithChecksum(request)).status();
    return absl::IsInvalidArgument(put) ? absl::UnimplementedError(put.message()) : put;
  }

  absl::Status Read(const std::string& name, Sink sink) override;

  absl::StatusOr<std::vector<Entry>> List(const std::string& folder) override {
    ASSIGN_OR_RETURN(std::vector<Entry> entries, ListWithMarker(folder));
    std::erase_if(entries, [](const Entry& entry) { return entry.name.empty(); });
    return entries;
  }

  absl::Status Remove(const std::string& name) override {
    RETURN_IF_ERROR(CheckName(name));
    return Delete(name);
  }

  absl::Status CreateFolder(const std::string& folder) override { return CheckName(folder); }
  absl::Status RemoveFolder(const std::string& folder) override;

 private:
  // Some tools mark a folder with an object "FOLDER/", which is the entry without a name.
  absl::StatusOr<std::vector<Entry>> ListWithMarker(const std::string& folder);

  absl::Status Delete(const std::string& name) {
    const absl::Status removed = client_->Call({"DELETE", prefix_ + name}).status();
    return absl::IsNotFound(removed) ? absl::OkStatus() : removed;
  }

  const std::unique_ptr<S3Client> client_;
  const std::string prefix_;
};

absl::Status S3Store::Read(const std::string& name, Sink sink) {
  RETURN_IF_ERROR(CheckName(name));
  AwsRequest request{"GET", prefix_ + name};
  for (uint64_t offset = 0, size = 1; offset < size;) {
    request.headers["range"] = fmt::format("bytes={}-{}", offset, offset + kPartBytes - 1);
    const auto response = client_->Call(request);
    if (offset == 0 && absl::IsOutOfRange(response.status())) break;  // It is empty.
    RETURN_IF_ERROR(response.status());
    // The status does not tell a piece from the whole: rclone sends both with 200.
    const std::string range(http::FindHeader(response->headers, "content-range").value_or(""));
    if (offset == 0 && range.ends_with("/0")) break;
    if (offset == 0 && range.empty() && response->status == 200) return sink(response->body);
    const std::string expected =
        fmt::format("bytes {}-{}/", offset, offset + response->body.size() - 1);
    if (response->body.empty() || !range.starts_with(expected) ||
        !absl::SimpleAtoi(range.substr(expected.size()), &size)) {
      return Unavailable("the S3 server sent another part of {} than was requested", name);
    }
    // So that all pieces are of one object.
    request.headers["if-match"] = http::FindHeader(response->headers, "etag").value_or("");
    offset += response->body.size();
    RETURN_IF_ERROR(sink(response->body));
  }
  return absl::OkStatus();
}

absl::Status S3Store::RemoveFolder(const std::string& folder) {
  RETURN_IF_ERROR(CheckName(folder));
  ASSIGN_OR_RETURN(const std::vector<Entry> entries, ListWithMarker(folder));
  for (const Entry& entry : entries) {
    if (entry.name.empty()) continue;
    const std::string name = folder + "/" + entry.name;
    RETURN_IF_ERROR(entry.is_folder ? RemoveFolder(name) : Remove(name));
  }
  return std::ranges::count(entries, std::string(), &Entry::name) > 0 ? Delete(folder + "/")
                                                                      : absl::OkStatus();
}

absl::StatusOr<std::vector<Entry>> S3Store::ListWithMarker(const std::string& folder) {
  constexpr size_t kMaxPages = 10'000, kMaxListedBytes = 256 << 20;
  const std::string prefix = prefix_ + folder + (folder.empty() ? "" : "/");
  AwsRequest request{"GET", "", {{"list-type", "2"}, {"delimiter", "/"}, {"prefix", prefix}}};
  std::vector<Entry> entries;
  size_t listed_bytes = 0;
  const auto add = [&](std::string_view key, uint64_t size) {
    listed_bytes += sizeof(Entry) + key.size();
    if (key.size() < prefix.size()) return;
    key.remove_prefix(prefix.size());
    const bool is_folder = key.ends_with('/');
    if (is_folder) key.remove_suffix(1);
    entries.push_back({std::string(key), size, is_folder});
  };
  for (size_t page = 0; page < kMaxPages && listed_bytes < kMaxListedBytes; ++page) {
    ASSIGN_OR_RETURN(const http::Response response, client_->Call(request));
    pugi::xml_document xml;
    const bool parsed = xml.load_buffer(response.body.data(), response.body.size());
    const pugi::xml_node result = xml.child("ListBucketResult");
    if (!parsed || result.empty())
      return Unavailable("the listing of bucket {} is malformed; is the endpoint an S3 server?",
                         client_->settings().bucket());
    for (const pugi::xml_node item : result.children("Contents"))
      add(item.child_value("Key"), item.child("Size").text().as_ullong());
    for (const pugi::xml_node item : result.children("CommonPrefixes"))
      add(item.child_value("Prefix"), 0);
    if (!result.child("IsTruncated").text().as_bool()) return entries;
    const std::string next = result.child_value("NextContinuationToken");
    if (next.empty() || std::exchange(request.query["continuation-token"], next) == next)
      return InvalidArgument(
          "the S3 server does not continue the listing of {}; it must support ListObjectsV2",
          prefix);
  }
  return ResourceExhausted("the listing of {} does not end", prefix);
}

}  // namespace

std::unique_ptr<ObjectStore> NewS3Store(std::unique_ptr<S3Client> client) {
  return std::make_unique<S3Store>(std::move(client));
}

}  // namespace tikv::objstore
