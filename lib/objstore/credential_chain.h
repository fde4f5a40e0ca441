// Which source of credentials the settings select.  All of it is pure.
#pragma once

#include <variant>
#include <vector>

#include "lib/objstore/aws_config.h"
#include "lib/objstore/aws_protocol.h"

namespace tikv::objstore {

// What STS is asked for, by the names of its parameters, such as RoleArn.
using Role = std::map<std::string, std::string>;

// A token that STS exchanges for a role.
struct WebIdentity {
  std::string token_file;
  Role role;
};

// A program that prints credentials.
struct CredentialProcess {
  std::vector<std::string> arguments;
};

// The agent of EKS Pod Identity or of ECS.
struct ContainerAgent {
  std::string url;
  std::string token;
  std::string token_file;  // Wins over `token`.
};

// EC2's instance metadata service, version 2.
struct InstanceRole {
  std::string endpoint;
};

// A source, and the roles to assume from there, in order.
struct CredentialPlan {
  std::variant<std::monostate, Credentials, WebIdentity, CredentialProcess, ContainerAgent,
               InstanceRole>
      source;
  std::vector<Role> roles;
};

// The first that is configured of: the environment's keys, its web identity, the profile, a
// container's agent, and the instance role.  Unlike in AWS's SDKs, the last must be asked for.
// InvalidArgument if that source is misconfigured, since the next would be another identity.
absl::StatusOr<CredentialPlan> ChooseCredentials(const AwsConfig& config);

}  // namespace tikv::objstore
