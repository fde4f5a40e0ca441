#include "operator/node/root_password.h"

#include <absl/strings/ascii.h>
#include <absl/strings/escaping.h>
#include <fmt/core.h>
#include <openssl/sha.h>

#include "lib/base/bytes.h"
#include "lib/base/status.h"
#include "operator/node/ownership.h"
#include "operator/spec/names.h"
#include "operator/spec/objects.h"
#include "operator/spec/tidb.h"

namespace tikv_operator::node {
namespace {

// Without the line end that editors and `echo` add.
std::string PasswordIn(const api::Json& secret) {
  std::string text;
  absl::Base64Unescape(kube::TextAt(secret, {"data", spec::kPasswordEntry}), &text);
  text.erase(text.find_last_not_of("\r\n") + 1);
  return text;
}

std::string Sha1(const std::string& text) {
  unsigned char digest[SHA_DIGEST_LENGTH];
  SHA1(reinterpret_cast<const unsigned char*>(text.data()), text.size(), digest);
  return {std::begin(digest), std::end(digest)};
}

// As a hash, so that the password needs no quoting, and is neither sent nor logged.
std::string AlterStatement(const std::string& password) {
  return fmt::format("ALTER USER root IDENTIFIED WITH 'mysql_native_password' AS '*{}'",
                     absl::AsciiStrToUpper(tikv::Hex(Sha1(Sha1(password)))));
}

absl::Status ChangePassword(const SqlAsRoot& sql, const std::string& host,
                            const std::string& applied, const std::string& wanted) {
  absl::Status status = sql(host, wanted, "");
  if (!absl::IsUnauthenticated(status)) return status;
  if (!applied.empty() && applied != wanted) status = sql(host, applied, AlterStatement(wanted));
  if (absl::IsUnauthenticated(status)) status = sql(host, "", AlterStatement(wanted));
  RETURN_IF_ERROR(status);
  return sql(host, wanted, "");
}

}  // namespace

absl::StatusOr<std::string> ApplyRootPassword(kube::Client* client, const SqlAsRoot& sql,
                                              const api::TikvCluster& cluster,
                                              const reconcile::SetRootPassword& request) {
  const std::string& ns = cluster.meta.ns;
  ASSIGN_OR_RETURN(const api::Json secret, client->Get({&api::kSecrets, ns, request.secret}));
  const std::string wanted = PasswordIn(secret);
  if (wanted.empty() || wanted.find('\0') != std::string::npos) {
    return fmt::format(
        "the password in secret {0} is empty or not text: run `kubectl edit secret {0}`",
        request.secret);
  }
  const std::string name = spec::TidbGroupName(cluster) + "-applied-password";
  api::Json copy = spec::Frame(api::kSecrets, ns, name, spec::GroupLabels(cluster, spec::kTidb, ""),
                               spec::OwnerOf(cluster));
  const absl::StatusOr<api::Json> there = client->Get({&api::kSecrets, ns, name});
  if (!there.ok() && !absl::IsNotFound(there.status())) return there.status();
  if (there.ok()) RETURN_IF_ERROR(CheckOwnership(*there, copy));

  const absl::Status changed =
      ChangePassword(sql, request.host, there.ok() ? PasswordIn(*there) : "", wanted);
  if (absl::IsUnauthenticated(changed)) {
    return fmt::format(
        "root has a password that the operator does not know: put it into secret {}, or set the "
        "secret's with `ALTER USER root IDENTIFIED BY ...`",
        request.secret);
  }
  if (absl::IsFailedPrecondition(changed)) return std::string(tikv::Message(changed));
  RETURN_IF_ERROR(changed);
  copy["data"][spec::kPasswordEntry] = absl::Base64Escape(wanted);
  RETURN_IF_ERROR(client->Apply(api::kSecrets, copy).status());
  return std::string();
}

}  // namespace tikv_operator::node
