// The settings that AWS's tools share: environment variables, ~/.aws/config and ~/.aws/credentials.
#pragma once

#include <functional>

#include "lib/env/file_system.h"
#include "lib/objstore/transport.h"

namespace tikv::objstore {

// Returns an environment variable, or "".
using Environment = std::function<std::string(const char*)>;

// The files as they were at one moment.  It holds secrets.  Thread-safe.
class AwsConfig {
 public:
  // Missing files count as empty.  Every error is InvalidArgument, and none quotes a file.
  static absl::StatusOr<AwsConfig> Load(FileSystem* fs, Environment environment);

  // Each of these is "" if it is not set.
  std::string Variable(const char* name) const { return environment_(name); }
  std::string Setting(const std::string& profile, const std::string& key) const;
  // The variable, else the selected profile's setting.
  std::string Choice(const char* variable, const std::string& key) const;
  const std::string& s3_endpoint() const { return s3_endpoint_; }
  const std::string& sts_endpoint() const { return sts_endpoint_; }

  std::string Profile() const;
  std::string Region() const;
  TransportOptions Network() const;

 private:
  explicit AwsConfig(Environment environment) : environment_(std::move(environment)) {}

  absl::Status Read(FileSystem* fs, const char* variable, std::string_view file);
  absl::Status Parse(const std::string& text, bool only_profiles);
  std::string Find(const std::string& section, const std::string& key) const;
  absl::StatusOr<std::string> Endpoint(const char* variable, const std::string& service) const;

  Environment environment_;
  // By "profile NAME" or "services NAME".  A nested key is "OUTER.INNER".
  std::map<std::string, std::map<std::string, std::string>> sections_;
  std::string s3_endpoint_;
  std::string sts_endpoint_;
};

}  // namespace tikv::objstore
