#include "lib/objstore/credential_chain.h"

#include <absl/strings/match.h>
#include <arpa/inet.h>

#include <algorithm>
#include <iomanip>
#include <sstream>

#include "lib/base/status.h"
#include "lib/objstore/location.h"

namespace tikv::objstore {
namespace {

using PlanOrError = absl::StatusOr<CredentialPlan>;

bool IsChosen(const PlanOrError& plan) {
  return !plan.ok() || !std::holds_alternative<std::monostate>(plan->source);
}

Role CompleteRole(Role role) {
  std::erase_if(role, [](const auto& parameter) { return parameter.second.empty(); });
  role.insert({{"RoleSessionName", "tikv"}, {"DurationSeconds", "3600"}});
  return role;
}

PlanOrError PlanKeys(Credentials keys) {
  if (keys.access_key.empty() != keys.secret_key.empty())
    return InvalidArgument("the AWS access key id and secret access key must be set together");
  if (std::ranges::any_of(keys.access_key, [](char c) { return c < ' ' || c > '~'; }))
    return InvalidArgument(
        "the AWS access key id has a character that is not printable ASCII, such as a no-break "
        "space");
  return keys.access_key.empty() ? CredentialPlan() : CredentialPlan{std::move(keys)};
}

PlanOrError PlanEnvironment(const AwsConfig& config) {
  return PlanKeys({config.Variable("AWS_ACCESS_KEY_ID"), config.Variable("AWS_SECRET_ACCESS_KEY"),
                   config.Variable("AWS_SESSION_TOKEN")});
}

PlanOrError PlanWebIdentity(const AwsConfig& config) {
  const std::string file = config.Variable("AWS_WEB_IDENTITY_TOKEN_FILE");
  if (file.empty()) return CredentialPlan();
  return CredentialPlan{WebIdentity{
      file, CompleteRole({{"RoleArn", config.Variable("AWS_ROLE_ARN")},
                          {"RoleSessionName", config.Variable("AWS_ROLE_SESSION_NAME")}})}};
}

// Whether the agent's token and answer stay off the network, or are encrypted.
bool IsSafeAgent(const std::string& url) {
  const size_t start = url.find("//") + 2;
  const std::string origin = url.substr(0, url.find_first_of("/?", start));
  if (NormalizeEndpoint(origin).value_or("").empty()) return false;
  if (origin.starts_with("https:")) return true;
  std::string host = origin.substr(start);
  if (!host.ends_with(']')) host = host.substr(0, host.rfind(':'));
  in_addr address;
  if (host.starts_with("127.")) return inet_pton(AF_INET, host.c_str(), &address) == 1;
  return host == "localhost" || host == "[::1]" || host == "169.254.170.2" ||
         host == "169.254.170.23" || host == "[fd00:ec2::23]";
}

PlanOrError PlanContainer(const AwsConfig& config) {
  const std::string path = config.Variable("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI");
  const std::string url = path.empty() ? config.Variable("AWS_CONTAINER_CREDENTIALS_FULL_URI")
                                       : "http://169.254.170.2" + path;
  if (url.empty()) return CredentialPlan();
  if (!path.empty() && !path.starts_with('/'))
    return InvalidArgument("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI must start with a slash");
  if (!IsSafeAgent(url)) {
    return InvalidArgument(
        "AWS_CONTAINER_CREDENTIALS_FULL_URI must use HTTPS, a loopback address, or the address of "
        "the ECS or EKS agent");
  }
  return CredentialPlan{ContainerAgent{url, config.Variable("AWS_CONTAINER_AUTHORIZATION_TOKEN"),
                                       config.Variable("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE")}};
}

PlanOrError PlanInstance(const AwsConfig& config, bool named_by_profile) {
  const std::string disabled = config.Variable("AWS_EC2_METADATA_DISABLED");
  const bool wanted =
      disabled.empty() ? named_by_profile : absl::EqualsIgnoreCase(disabled, "false");
  if (!wanted) return CredentialPlan();
  const auto endpoint = NormalizeEndpoint(
      config.Choice("AWS_EC2_METADATA_SERVICE_ENDPOINT", "ec2_metadata_service_endpoint"));
  RETURN_IF_ERROR(Annotate(endpoint.status(), "AWS_EC2_METADATA_SERVICE_ENDPOINT"));
  if (!endpoint->empty()) return CredentialPlan{InstanceRole{*endpoint}};
  const std::string mode =
      config.Choice("AWS_EC2_METADATA_SERVICE_ENDPOINT_MODE", "ec2_metadata_service_endpoint_mode");
  return CredentialPlan{InstanceRole{
      absl::EqualsIgnoreCase(mode, "IPv6") ? "http://[fd00:ec2::254]" : "http://169.254.169.254"}};
}

PlanOrError PlanProcess(const std::string& command) {
  CredentialProcess process;
  std::istringstream words(command);
  for (std::string word; !(words >> std::ws).eof(); process.arguments.push_back(word)) {
    if (!(words >> std::quoted(word, words.peek() == '\'' ? '\'' : '"')))
      return InvalidArgument("credential_process has an unclosed quote");
  }
  return process.arguments.empty() ? CredentialPlan() : CredentialPlan{std::move(process)};
}

PlanOrError PlanNamedSource(const AwsConfig& config, const std::string& name) {
  if (name == "Environment") return PlanEnvironment(config);
  if (name == "EcsContainer") return PlanContainer(config);
  if (name == "Ec2InstanceMetadata") return PlanInstance(config, true);
  return InvalidArgument(
      "credential_source must be Environment, EcsContainer or Ec2InstanceMetadata");
}

PlanOrError PlanProfile(const AwsConfig& config, const std::string& profile, int depth);

PlanOrError PlanRole(const AwsConfig& config, const std::string& profile, int depth) {
  constexpr int kMaxRoles = 8;
  const auto get = [&](const char* key) { return config.Setting(profile, key); };
  if (depth == kMaxRoles) return InvalidArgument("source_profile leads in a circle");
  const Role role = CompleteRole({{"RoleArn", get("role_arn")},
                                  {"RoleSessionName", get("role_session_name")},
                                  {"DurationSeconds", get("duration_seconds")},
                                  {"ExternalId", get("external_id")}});
  if (const std::string file = get("web_identity_token_file"); !file.empty())
    return CredentialPlan{WebIdentity{file, role}};
  const std::string parent = get("source_profile"), named = get("credential_source");
  if (parent.empty() == named.empty())
    return InvalidArgument("role_arn needs either source_profile or credential_source");
  PlanOrError plan =
      parent.empty() ? PlanNamedSource(config, named) : PlanProfile(config, parent, depth + 1);
  if (!IsChosen(plan)) return InvalidArgument("the source {}{} has no credentials", parent, named);
  if (plan.ok()) plan->roles.push_back(role);
  return plan;
}

PlanOrError PlanProfile(const AwsConfig& config, const std::string& profile, int depth) {
  const auto get = [&](const char* key) { return config.Setting(profile, key); };
  PlanOrError keys =
      PlanKeys({get("aws_access_key_id"), get("aws_secret_access_key"), get("aws_session_token")});
  const bool has_role = !get("role_arn").empty();
  // In a source profile the keys win, which lets a profile be its own source.
  if (IsChosen(keys) && (depth > 0 || !has_role)) return keys;
  if (!has_role && !get("credential_process").empty())
    return PlanProcess(get("credential_process"));
  for (const char* key : {"mfa_serial", "sso_session", "sso_start_url", "login_session"}) {
    if (!get(key).empty())
      return InvalidArgument("{} is not supported; use `aws configure export-credentials`", key);
  }
  return has_role ? PlanRole(config, profile, depth) : CredentialPlan();
}

PlanOrError PlanSelectedProfile(const AwsConfig& config) {
  PlanOrError plan = PlanProfile(config, config.Profile(), 0);
  if (!plan.ok()) return Annotate(plan.status(), "AWS profile " + config.Profile());
  return plan;
}

}  // namespace

absl::StatusOr<CredentialPlan> ChooseCredentials(const AwsConfig& config) {
  for (const auto step : {PlanEnvironment, PlanWebIdentity, PlanSelectedProfile, PlanContainer}) {
    if (PlanOrError plan = step(config); IsChosen(plan)) return plan;
  }
  return PlanInstance(config, false);
}

}  // namespace tikv::objstore
