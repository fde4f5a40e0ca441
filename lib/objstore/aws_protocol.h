// What calls to S3 and STS share: hosts, signatures and errors.  All of it is pure.
#pragma once

#include <optional>

#include "lib/objstore/transport.h"

namespace tikv::objstore {

// Secrets: never to be logged.
struct Credentials {
  std::string access_key;
  std::string secret_key;
  std::string session_token;
  std::optional<WallTime> expiry;  // If their source has named one.

  bool operator==(const Credentials&) const = default;
};

// A request before it is signed.  Nothing is percent-encoded.
struct AwsRequest {
  std::string method;
  std::string path;
  std::map<std::string, std::string> query;
  std::map<std::string, std::string> headers;  // With lower-case names.
  std::string_view body;
  // An XML element without which the answer is a failure, whatever its status.
  const char* result = nullptr;
};

// Where a request goes.
struct AwsService {
  std::string name;  // "s3" or "sts".
  std::string region;
  std::string endpoint;  // "SCHEME://HOST[:PORT][/PATH]".
};

// The domain of the region's partition, such as "amazonaws.com.cn".
std::string_view DomainOf(std::string_view region);
std::string DefaultEndpoint(std::string_view service, std::string_view region);

// Signature version 4.
HttpRequest Sign(AwsRequest request, const AwsService& service, const Credentials& credentials,
                 WallTime now);
std::string EncodeQuery(const std::map<std::string, std::string>& query);

// The text of the first element with this name; "" if there is none, or the XML is cut short.
std::string XmlText(const std::string& document, const char* element);
// With the codes of ObjectStore, and: Unauthenticated for expired credentials, OutOfRange, and
// Aborted if only a new upload or download can succeed.  See AwsRequest for `result`.
absl::Status StatusOf(const http::Response& response, const char* result = nullptr);
// The region to which S3 redirects a request that was signed for `current`; "" if it names no
// other valid one in the same partition.
std::string RedirectedRegion(const http::Response& response, const std::string& current);

}  // namespace tikv::objstore
