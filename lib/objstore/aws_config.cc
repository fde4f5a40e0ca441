#include "lib/objstore/aws_config.h"

#include <absl/strings/ascii.h>
#include <absl/strings/match.h>
#include <absl/strings/str_split.h>

#include "lib/base/status.h"
#include "lib/objstore/location.h"

namespace tikv::objstore {
namespace {

std::string FirstSet(std::initializer_list<std::string> values) {
  for (const std::string& value : values) {
    if (!value.empty()) return value;
  }
  return "";
}

std::string Trimmed(const std::string& text) {
  return std::string(absl::StripAsciiWhitespace(text));
}

// A comment starts a line, or follows white space.
std::string WithoutComment(const std::string& line) {
  for (size_t at = 0; (at = line.find_first_of("#;", at)) != std::string::npos; ++at) {
    if (at == 0 || line[at - 1] == ' ' || line[at - 1] == '\t') return line.substr(0, at);
  }
  return line;
}

std::string SectionName(std::string title, bool only_profiles) {
  std::erase(title, '"');
  absl::RemoveExtraAsciiWhitespace(&title);
  return only_profiles || title == "default" ? "profile " + title : title;
}

}  // namespace

absl::StatusOr<AwsConfig> AwsConfig::Load(FileSystem* fs, Environment environment) {
  AwsConfig config(std::move(environment));
  RETURN_IF_ERROR(config.Read(fs, "AWS_CONFIG_FILE", "config"));
  RETURN_IF_ERROR(config.Read(fs, "AWS_SHARED_CREDENTIALS_FILE", "credentials"));
  const std::string profile = config.Profile();
  if (profile != "default" && !config.sections_.contains("profile " + profile))
    return InvalidArgument("AWS_PROFILE names the profile \"{}\", which does not exist", profile);
  RETURN_IF_ERROR(Annotate(CheckRegion(config.Region()), "AWS_REGION or the AWS profile"));
  ASSIGN_OR_RETURN(config.s3_endpoint_, config.Endpoint("AWS_ENDPOINT_URL_S3", "s3"));
  ASSIGN_OR_RETURN(config.sts_endpoint_, config.Endpoint("AWS_ENDPOINT_URL_STS", "sts"));
  return config;
}

std::string AwsConfig::Setting(const std::string& profile, const std::string& key) const {
  return Find("profile " + profile, key);
}

std::string AwsConfig::Choice(const char* variable, const std::string& key) const {
  return FirstSet({Variable(variable), Setting(Profile(), key)});
}

std::string AwsConfig::Profile() const { return FirstSet({Variable("AWS_PROFILE"), "default"}); }

std::string AwsConfig::Region() const {
  return FirstSet({Variable("AWS_REGION"), Choice("AWS_DEFAULT_REGION", "region"), "us-east-1"});
}

TransportOptions AwsConfig::Network() const {
  return {.http_proxy = FirstSet({Variable("http_proxy"), Variable("HTTP_PROXY")}),
          .https_proxy = FirstSet({Variable("https_proxy"), Variable("HTTPS_PROXY")}),
          .no_proxy = FirstSet({Variable("no_proxy"), Variable("NO_PROXY")}),
          .ca_bundle = Choice("AWS_CA_BUNDLE", "ca_bundle"),
          .ca_file = Variable("SSL_CERT_FILE"),
          .ca_folder = Variable("SSL_CERT_DIR")};
}

absl::Status AwsConfig::Read(FileSystem* fs, const char* variable, std::string_view file) {
  std::string path = FirstSet({Variable(variable), JoinPath("~/.aws", file)});
  if (path.starts_with("~/")) path.replace(0, 1, Variable("HOME"));
  if (!fs->Exists(path)) return absl::OkStatus();
  const absl::StatusOr<std::string> text = ReadFile(fs, path, 4 << 20);
  if (!text.ok()) return absl::InvalidArgumentError(text.status().message());
  return Annotate(Parse(*text, file == "credentials"), path);
}

absl::Status AwsConfig::Parse(const std::string& text, bool only_profiles) {
  std::map<std::string, std::string>* section = nullptr;
  std::string outer;  // The key under which lines with more than its indent are nested.
  size_t outer_indent = std::string::npos;
  int number = 0;
  for (const auto whole : absl::StrSplit(text, '\n')) {
    ++number;
    const std::string line = Trimmed(WithoutComment(std::string(whole)));
    if (line.empty()) continue;
    if (const size_t end = line.find(']'); line.starts_with('[') && end != std::string::npos) {
      section = &sections_[SectionName(line.substr(1, end - 1), only_profiles)];
      outer_indent = std::string::npos;
      continue;
    }
    const size_t equals = line.find_first_of("=:"), indent = whole.find_first_not_of(" \t");
    const bool nested = indent > outer_indent;
    if (section == nullptr || (equals == std::string::npos && !nested))
      return InvalidArgument("line {} is neither [SECTION] nor KEY = VALUE within one", number);
    const std::string key = absl::AsciiStrToLower(Trimmed(line.substr(0, equals)));
    (*section)[nested ? outer + "." + key : key] = Trimmed(line.substr(equals + 1));
    if (nested) continue;
    outer = key;
    outer_indent = indent;
  }
  return absl::OkStatus();
}

std::string AwsConfig::Find(const std::string& section, const std::string& key) const {
  const auto found = sections_.find(section);
  return found != sections_.end() && found->second.contains(key) ? found->second.at(key) : "";
}

absl::StatusOr<std::string> AwsConfig::Endpoint(const char* variable,
                                                const std::string& service) const {
  const std::string ignore =
      Choice("AWS_IGNORE_CONFIGURED_ENDPOINT_URLS", "ignore_configured_endpoint_urls");
  if (absl::EqualsIgnoreCase(ignore, "true")) return "";
  const std::string services = Setting(Profile(), "services");
  if (!services.empty() && !sections_.contains("services " + services))
    return InvalidArgument("the AWS profile names [services {}], which does not exist", services);
  absl::StatusOr<std::string> endpoint =
      NormalizeEndpoint(FirstSet({Variable(variable), Variable("AWS_ENDPOINT_URL"),
                                  Find("services " + services, service + ".endpoint_url"),
                                  Setting(Profile(), "endpoint_url")}));
  if (endpoint.ok()) return endpoint;
  return Annotate(endpoint.status(),
                  fmt::format("{}, AWS_ENDPOINT_URL or the AWS profile", variable));
}

}  // namespace tikv::objstore
