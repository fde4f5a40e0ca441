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

std::string ContentMd5(std::string_view body) {
  std::string digest(16, '\0');
  EVP_Digest(body.data(), body.size(), reinterpret_cast<unsigned char*>(digest.data()), nullptr,
             EVP_md5(), nullptr);
  return absl::Base64Escape(digest);
}

class S3Store final : public ObjectStore {
 public:
  S3Store(AwsClient* aws, backup::S3 settings, CancelCheck cancelled)
      : aws_(aws),
        settings_(std::move(settings)),
        cancelled_(std::move(cancelled)),
        region_(settings_.region().empty() ? aws->DefaultRegion() : settings_.region()),
        prefix_(settings_.prefix().empty() ? "" : settings_.prefix() + "/") {}

  absl::StatusOr<std::unique_ptr<ObjectWriter>> Create(const std::string& name) override;
  absl::Status Read(const std::string& name, Sink sink) override;
  absl::StatusOr<std::vector<Entry>> List(const std::string& folder) override;
  absl::Status Remove(const std::string& name) override {
    RETURN_IF_ERROR(CheckName(name));
    const absl::Status removed = Call({"DELETE", prefix_ + name}).status();
    return absl::IsNotFound(removed) ? absl::OkStatus() : removed;
  }

  // The request's path is the object's key.
  absl::StatusOr<http::Response> Call(S3Request request) {
    const std::string what =
        fmt::format("{} s3://{}/{}", request.method, settings_.bucket(), request.path);
    absl::StatusOr<http::Response> response = SignAndCall(std::move(request));
    if (!response.ok()) return Annotate(response.status(), what);
    return response;
  }

  std::map<std::string, std::string> NewObjectHeaders() const {
    return {{"x-amz-acl", settings_.acl()},
            {"x-amz-storage-class", settings_.storage_class()},
            {"x-amz-server-side-encryption", settings_.sse()},
            {"x-amz-server-side-encryption-aws-kms-key-id", settings_.sse_kms_key_id()}};
  }

 private:
  absl::StatusOr<http::Response> SignAndCall(S3Request request);

  AwsClient* const aws_;
  const backup::S3 settings_;
  const CancelCheck cancelled_;
  const std::string region_;
  const std::string prefix_;
};

// One request for a small object, and a multipart upload for a large one.
class S3Writer final : public ObjectWriter {
 public:
  S3Writer(S3Store* store, std::string key) : store_(store), key_(std::move(key)) {}
  ~S3Writer() override {
    if (!upload_.empty()) store_->Call({"DELETE", key_, {{"uploadId", upload_}}}).IgnoreError();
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
      return store_->Call({"PUT", key_, {}, store_->NewObjectHeaders(), buffer_}).status();
    RETURN_IF_ERROR(UploadPart());
    std::ostringstream list;
    completion_.save(list, "", pugi::format_raw);
    RETURN_IF_ERROR(store_
                        ->Call({"POST",
                                key_,
                                {{"uploadId", upload_}},
                                {{"content-type", "application/xml"}},
                                list.str()})
                        .status());
    upload_.clear();
    return absl::OkStatus();
  }

 private:
  absl::Status UploadPart() {
    if (upload_.empty()) {
      ASSIGN_OR_RETURN(const auto begun,
                       store_->Call({"POST", key_, {{"uploads", ""}}, store_->NewObjectHeaders()}));
      upload_ = XmlText(begun.body, "UploadId");
      if (upload_.empty()) return Unavailable("the S3 server gave no upload id for {}", key_);
      completion_.append_child("CompleteMultipartUpload");
    }
    ASSIGN_OR_RETURN(
        const auto stored,
        store_->Call({"PUT",
                      key_,
                      {{"partNumber", std::to_string(++parts_)}, {"uploadId", upload_}},
                      {},
                      buffer_}));
    pugi::xml_node part = completion_.first_child().append_child("Part");
    part.append_child("PartNumber").text().set(parts_);
    part.append_child("ETag").text().set(
        std::string(http::FindHeader(stored.headers, "etag").value_or("")).c_str());
    buffer_.clear();
    return absl::OkStatus();
  }

  S3Store* const store_;
  const std::string key_;
  std::string buffer_;
  std::string upload_;  // Its id, while it is neither completed nor aborted.
  int parts_ = 0;
  pugi::xml_document completion_;
};

absl::StatusOr<http::Response> S3Store::SignAndCall(S3Request request) {
  Credentials credentials{settings_.access_key(), settings_.secret_access_key(),
                          settings_.session_token()};
  if (credentials.access_key.empty()) {
    ASSIGN_OR_RETURN(credentials, aws_->FindCredentials(cancelled_));
  }
  std::string origin = settings_.endpoint().empty()
                           ? fmt::format("https://s3.{}.amazonaws.com", region_)
                           : settings_.endpoint();
  if (settings_.force_path_style()) {
    request.path = fmt::format("/{}/{}", settings_.bucket(), request.path);
  } else {
    request.path = fmt::format("/{}", request.path);
    origin.insert(origin.find("//") + 2, settings_.bucket() + ".");
  }
  if (settings_.object_lock_enabled() && request.method == "PUT")
    request.headers["content-md5"] = ContentMd5(request.body);
  ASSIGN_OR_RETURN(const auto signed_request,
                   Sign(std::move(request), origin, region_, credentials, aws_->clock()->Wall()));
  return aws_->Call(signed_request, cancelled_);
}

absl::StatusOr<std::unique_ptr<ObjectWriter>> S3Store::Create(const std::string& name) {
  RETURN_IF_ERROR(CheckName(name));
  return std::make_unique<S3Writer>(this, prefix_ + name);
}

absl::Status S3Store::Read(const std::string& name, Sink sink) {
  RETURN_IF_ERROR(CheckName(name));
  std::string version;  // So that all pieces are of one object.
  for (uint64_t offset = 0, size = 1; offset < size;) {
    const auto response =
        Call({"GET",
              prefix_ + name,
              {},
              {{"range", fmt::format("bytes={}-{}", offset, offset + kPartBytes - 1)},
               {"if-match", version}}});
    if (offset == 0 && absl::IsOutOfRange(response.status())) break;  // It is empty.
    RETURN_IF_ERROR(response.status());
    if (offset == 0 && response->status == 200) return sink(response->body);
    const std::string range(http::FindHeader(response->headers, "content-range").value_or(""));
    if (!range.starts_with(fmt::format("bytes {}-", offset)) || response->body.empty() ||
        !absl::SimpleAtoi(range.substr(range.find('/') + 1), &size)) {
      return Unavailable("the S3 server sent another part of {} than was requested", name);
    }
    version = http::FindHeader(response->headers, "etag").value_or("");
    offset += response->body.size();
    RETURN_IF_ERROR(sink(response->body));
  }
  return absl::OkStatus();
}

absl::StatusOr<std::vector<Entry>> S3Store::List(const std::string& folder) {
  constexpr size_t kMaxPages = 10'000, kMaxListedBytes = 256 << 20;
  const std::string prefix = prefix_ + folder + (folder.empty() ? "" : "/");
  S3Request request{"GET", "", {{"list-type", "2"}, {"delimiter", "/"}, {"prefix", prefix}}};
  std::vector<Entry> entries;
  size_t listed_bytes = 0;
  const auto add = [&](std::string_view key, uint64_t size) {
    listed_bytes += sizeof(Entry) + key.size();
    const bool is_folder = key.ends_with('/');
    if (is_folder) key.remove_suffix(1);
    if (key.size() > prefix.size())
      entries.push_back({std::string(key.substr(prefix.size())), size, is_folder});
  };
  for (size_t page = 0; page < kMaxPages && listed_bytes < kMaxListedBytes; ++page) {
    ASSIGN_OR_RETURN(const http::Response response, Call(request));
    pugi::xml_document xml;
    const bool parsed = xml.load_buffer(response.body.data(), response.body.size());
    const pugi::xml_node result = xml.child("ListBucketResult");
    if (!parsed || result.empty())
      return Unavailable("the listing of bucket {} is malformed; is the endpoint an S3 server?",
                         settings_.bucket());
    for (const pugi::xml_node item : result.children("Contents"))
      add(item.child_value("Key"), item.child("Size").text().as_ullong());
    for (const pugi::xml_node item : result.children("CommonPrefixes"))
      add(item.child_value("Prefix"), 0);
    if (!result.child("IsTruncated").text().as_bool()) return entries;
    const std::string next = result.child_value("NextContinuationToken");
    if (next.empty() || std::exchange(request.query["continuation-token"], next) == next)
      return FailedPrecondition(
          "the S3 server does not continue the listing of {}; it must support ListObjectsV2",
          prefix);
  }
  return ResourceExhausted("the listing of {} does not end", prefix);
}

}  // namespace

std::unique_ptr<ObjectStore> NewS3Store(AwsClient* aws, backup::S3 settings,
                                        CancelCheck cancelled) {
  return std::make_unique<S3Store>(aws, std::move(settings), std::move(cancelled));
}

}  // namespace tikv::objstore
