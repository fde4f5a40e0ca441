#include "lib/tls/peer.h"

#include <arpa/inet.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <ctime>
#include <utility>

#include "lib/base/status.h"
#include "lib/tls/validity.h"

namespace tikv::tls {
namespace {

// With its length: a NUL inside must not cut a name short.
std::string BytesOf(const ASN1_STRING* value) {
  return {reinterpret_cast<const char*>(ASN1_STRING_get0_data(value)),
          static_cast<size_t>(ASN1_STRING_length(value))};
}

// "" unless it is an address.
std::string AddressOf(const ASN1_STRING* value) {
  const int size = ASN1_STRING_length(value);
  char text[INET6_ADDRSTRLEN] = "";
  if (size != 4 && size != 16) return "";
  inet_ntop(size == 4 ? AF_INET : AF_INET6, ASN1_STRING_get0_data(value), text, sizeof(text));
  return text;
}

std::vector<std::string> CommonNamesOf(const X509* certificate) {
  std::vector<std::string> names;
  const X509_NAME* subject = X509_get_subject_name(certificate);
  for (int at = -1; (at = X509_NAME_get_index_by_NID(subject, NID_commonName, at)) >= 0;) {
    names.push_back(BytesOf(X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, at))));
  }
  return names;
}

struct AltNames {
  std::vector<std::string> uris, hosts, addresses;
};

AltNames AltNamesOf(const X509* certificate) {
  AltNames found;
  auto* names = static_cast<GENERAL_NAMES*>(
      X509_get_ext_d2i(certificate, NID_subject_alt_name, nullptr, nullptr));
  for (int i = 0; i < sk_GENERAL_NAME_num(names); ++i) {
    const GENERAL_NAME* name = sk_GENERAL_NAME_value(names, i);
    if (name->type == GEN_URI) found.uris.push_back(BytesOf(name->d.uniformResourceIdentifier));
    if (name->type == GEN_DNS) found.hosts.push_back(BytesOf(name->d.dNSName));
    if (name->type == GEN_IPADD) found.addresses.push_back(AddressOf(name->d.iPAddress));
  }
  GENERAL_NAMES_free(names);
  ERR_clear_error();
  return found;
}

}  // namespace

int64_t Peer::SecondsLeft() const { return expiry - std::time(nullptr); }

absl::StatusOr<Peer> Identify(const X509* certificate) {
  const std::vector<std::string> common = CommonNamesOf(certificate);
  if (common.size() > 1) {
    return InvalidArgument("it has {} common names, so its holder is ambiguous", common.size());
  }
  const AltNames alt = AltNamesOf(certificate);
  Peer peer{.expiry = PeriodOf(certificate).expiry};
  if (!common.empty()) {
    peer.name = common[0];
  } else if (alt.uris.size() == 1) {
    peer.name = alt.uris[0];
  } else if (alt.uris.empty() && !alt.hosts.empty()) {
    peer.name = alt.hosts[0];
  }
  for (const auto* names : {&alt.uris, &alt.hosts, &alt.addresses}) {
    peer.alt_names.insert(peer.alt_names.end(), names->begin(), names->end());
  }
  return peer;
}

absl::StatusOr<Peer> AdmitClient(const SSL* session, const Files& files) {
  Peer peer;
  if (const X509* certificate = SSL_get0_peer_certificate(session)) {
    ASSIGN_OR_RETURN(peer, Identify(certificate));
  }
  const STACK_OF(X509)* chain = SSL_get0_verified_chain(session);
  for (int i = 0; i < sk_X509_num(chain); ++i) {
    peer.expiry = std::min(peer.expiry, PeriodOf(sk_X509_value(chain, i)).expiry);
  }
  if (peer.SecondsLeft() <= 0) return PermissionDenied("it has expired");
  if (!Allows(files, peer.name, peer.alt_names)) return PermissionDenied("its name is not allowed");
  return peer;
}

bool Allows(const Files& files, const std::string& name,
            const std::vector<std::string>& alt_names) {
  if (files.allowed_names.empty() && files.allowed_alt_names.empty()) return true;
  return std::ranges::count(files.allowed_names, name) > 0 ||
         std::ranges::find_first_of(alt_names, files.allowed_alt_names) != alt_names.end();
}

}  // namespace tikv::tls
