#include "operator/node/dependencies.h"

#include <absl/strings/escaping.h>
#include <openssl/sha.h>

#include "lib/base/bytes.h"

namespace tikv_operator::node {
namespace {

// Equal for all texts that the servers read as the same key; empty if they would refuse it.
std::string KeyFingerprint(std::string text) {
  constexpr size_t kKeyBytes = 32, kShownBytes = 8;
  text.erase(text.find_last_not_of(" \t\r\n") + 1);
  if (text.starts_with("\xef\xbb\xbf")) text.erase(0, 3);
  const std::optional<std::string> key = tikv::Unhex(text);
  if (!key || key->size() != kKeyBytes) return "";
  const std::string input = "tikv-operator key fingerprint " + *key;
  unsigned char digest[SHA256_DIGEST_LENGTH];
  SHA256(reinterpret_cast<const unsigned char*>(input.data()), input.size(), digest);
  return tikv::Hex(std::string(digest, digest + kShownBytes));
}

reconcile::DependencyState Inspect(const api::Json& object, const std::string& key) {
  if (kube::Find(object, {"metadata", "deletionTimestamp"}) != nullptr) return {"is being deleted"};
  if (key.empty() || kube::Find(object, {"binaryData", key.c_str()}) != nullptr) return {};
  if (kube::Find(object, {"data", key.c_str()}) == nullptr) return {"has no entry \"" + key + '"'};
  std::string text;
  absl::Base64Unescape(kube::TextAt(object, {"data", key.c_str()}), &text);
  return {.fingerprint = KeyFingerprint(std::move(text)),
          .version = kube::TextAt(object, {"metadata", "resourceVersion"})};
}

}  // namespace

Dependencies ReadDependencies(kube::Client* client, const api::TikvCluster& cluster,
                              const Dependencies& known) {
  Dependencies out;
  for (const auto& [reference, needed_to_start] : reconcile::DependenciesOf(cluster)) {
    const absl::StatusOr<api::Json> object =
        client->Get({api::FindResource(reference.kind), cluster.meta.ns, reference.name});
    if (object.ok()) {
      out[reference] = Inspect(*object, reference.key);
    } else if (absl::IsNotFound(object.status())) {
      out[reference] = {"does not exist"};
    } else if (known.contains(reference)) {
      out[reference] = known.at(reference);
    }
  }
  return out;
}

}  // namespace tikv_operator::node
