#include "lib/objstore/credential_fetch.h"

#include <absl/strings/ascii.h>
#include <absl/time/time.h>

#include <nlohmann/json.hpp>

#include "lib/base/status.h"
#include "lib/env/posix/program.h"

namespace tikv::objstore {
namespace {

using Fetched = absl::StatusOr<Credentials>;

// All sources use the same names, but for the token.
Fetched CredentialsFrom(const std::function<std::string(const char*)>& field, const char* token) {
  Credentials found{field("AccessKeyId"), field("SecretAccessKey"), field(token)};
  if (found.access_key.empty() || found.secret_key.empty())
    return PermissionDenied("the answer has no credentials");
  if (const std::string text = field("Expiration"); !text.empty()) {
    absl::Time expiry;
    if (!absl::ParseTime(absl::RFC3339_full, text, &expiry, nullptr) || expiry < absl::UnixEpoch())
      return PermissionDenied("the answer's Expiration is not a valid RFC 3339 time");
    found.expiry = WallTime{absl::ToUnixNanos(expiry)};
  }
  return found;
}

Fetched CredentialsFromJson(const nlohmann::json& json, const char* token) {
  const auto field = [&json](const char* name) {
    const auto found = json.find(name);
    return found != json.end() && found->is_string() ? found->get<std::string>() : "";
  };
  return CredentialsFrom(field, token);
}

// Other codes would pass for those of an object, such as NotFound.
Fetched FromSource(std::string_view source, Fetched fetched) {
  if (fetched.ok() || absl::IsCancelled(fetched.status())) return fetched;
  const std::string text =
      fmt::format("cannot get credentials for {}: {}", source, Message(fetched.status()));
  return absl::IsUnavailable(fetched.status()) ? absl::UnavailableError(text)
                                               : absl::PermissionDeniedError(text);
}

// Visits the source of a plan.
struct CredentialFetcher {
  Fetched operator()(std::monostate) const {
    return PermissionDenied(
        "no S3 credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY or AWS_PROFILE, give "
        "the pod a role, or set AWS_EC2_METADATA_DISABLED=false to use the instance's role");
  }
  Fetched operator()(const Credentials& keys) const { return keys; }
  Fetched operator()(const WebIdentity& identity) const {
    return FromSource("the web identity", Exchange(identity));
  }
  Fetched operator()(const CredentialProcess& process) const {
    return FromSource("the profile's credential_process", Run(process));
  }
  Fetched operator()(const ContainerAgent& agent) const {
    return FromSource("the container's role", Ask(agent));
  }
  Fetched operator()(const InstanceRole& instance) const {
    return FromSource("the instance's role", Ask(instance));
  }

  // Kubernetes replaces tokens before they expire, so they are read each time.
  absl::StatusOr<std::string> ReadToken(const std::string& path) const {
    ASSIGN_OR_RETURN(std::string token, ReadFile(fs, path, 64 << 10));
    absl::StripAsciiWhitespace(&token);
    return token;
  }

  Fetched Exchange(WebIdentity identity) const {
    ASSIGN_OR_RETURN(identity.role["WebIdentityToken"], ReadToken(identity.token_file));
    return CallSts("AssumeRoleWithWebIdentity", std::move(identity.role), nullptr);
  }

  Fetched CallSts(const char* action, Role parameters, const Credentials* signer) const {
    parameters.insert({{"Action", action}, {"Version", "2011-06-15"}});
    const std::string form = EncodeQuery(parameters);
    AwsService sts{"sts", config.Region(), config.sts_endpoint()};
    if (sts.endpoint.empty()) sts.endpoint = DefaultEndpoint(sts.name, sts.region);
    HttpRequest request{
        "POST", sts.endpoint, {{"content-type", "application/x-www-form-urlencoded"}}, form};
    if (signer != nullptr)
      request = Sign({"POST", "/", {}, request.headers, form}, sts, *signer, clock->Wall());
    request.max_silence = std::chrono::seconds(15);
    ASSIGN_OR_RETURN(const http::Response response, transport->Send(request, cancelled));
    RETURN_IF_ERROR(StatusOf(response, "SecretAccessKey"));
    return CredentialsFrom([&](const char* name) { return XmlText(response.body, name); },
                           "SessionToken");
  }

  Fetched Run(const CredentialProcess& process) const {
    const MonotonicTime deadline = clock->Now() + std::chrono::minutes(1);
    const auto output =
        OutputOf({process.arguments}, [&] { return cancelled() || clock->Now() > deadline; });
    if (!output.ok() && clock->Now() > deadline) return Unavailable("it took over a minute");
    RETURN_IF_ERROR(output.status());
    const auto json = nlohmann::json::parse(*output, nullptr, false);
    if (!json.contains("Version") || json["Version"] != 1)
      return PermissionDenied("it did not print a JSON object with Version 1");
    return CredentialsFromJson(json, "SessionToken");
  }

  // A proxy would see the credentials, or answer with its own machine's.
  absl::StatusOr<std::string> CallAgent(HttpRequest request) const {
    request.direct = true;
    request.max_silence = std::chrono::seconds(5);
    ASSIGN_OR_RETURN(http::Response response, transport->Send(request, cancelled));
    RETURN_IF_ERROR(StatusOf(response));
    if (response.body.size() > (64 << 10)) return PermissionDenied("the answer is too large");
    absl::StripAsciiWhitespace(&response.body);
    return std::move(response.body);
  }

  Fetched Ask(ContainerAgent agent) const {
    if (!agent.token_file.empty()) {
      ASSIGN_OR_RETURN(agent.token, ReadToken(agent.token_file));
    }
    ASSIGN_OR_RETURN(const std::string text,
                     CallAgent({"GET", agent.url, {{"authorization", agent.token}}}));
    return CredentialsFromJson(nlohmann::json::parse(text, nullptr, false), "Token");
  }

  Fetched Ask(const InstanceRole& instance) const {
    ASSIGN_OR_RETURN(const std::string token,
                     CallAgent({"PUT",
                                instance.endpoint + "/latest/api/token",
                                {{"x-aws-ec2-metadata-token-ttl-seconds", "300"}}}));
    HttpRequest request{"GET",
                        instance.endpoint + "/latest/meta-data/iam/security-credentials/",
                        {{"x-aws-ec2-metadata-token", token}}};
    ASSIGN_OR_RETURN(const std::string role, CallAgent(request));
    request.url += role;
    ASSIGN_OR_RETURN(const std::string text, CallAgent(request));
    return CredentialsFromJson(nlohmann::json::parse(text, nullptr, false), "Token");
  }

  const AwsConfig& config;
  FileSystem* fs;
  Clock* clock;
  Transport* transport;
  const CancelCheck& cancelled;
};

}  // namespace

absl::StatusOr<Credentials> FetchCredentials(const AwsConfig& config, FileSystem* fs, Clock* clock,
                                             Transport* transport, const CancelCheck& cancelled) {
  ASSIGN_OR_RETURN(const CredentialPlan plan, ChooseCredentials(config));
  const CredentialFetcher fetcher{config, fs, clock, transport, cancelled};
  ASSIGN_OR_RETURN(Credentials credentials, std::visit(fetcher, plan.source));
  for (const Role& role : plan.roles) {
    ASSIGN_OR_RETURN(credentials, FromSource(role.at("RoleArn"),
                                             fetcher.CallSts("AssumeRole", role, &credentials)));
  }
  return credentials;
}

}  // namespace tikv::objstore
