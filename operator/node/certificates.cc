#include "operator/node/certificates.h"

#include <absl/strings/escaping.h>
#include <absl/strings/str_join.h>
#include <absl/strings/str_split.h>

#include <set>

#include "lib/base/status.h"
#include "operator/api/core.h"
#include "operator/node/ownership.h"
#include "operator/spec/grants.h"
#include "operator/spec/objects.h"

namespace tikv_operator::node {
namespace {

constexpr char kClientsAnnotation[] = "tikv.org/clients";  // On the CA's secret: "app,shop".
constexpr char kTenantLabel[] = "tikv.org/tenant";
constexpr char kEndpointsFile[] = "pd-endpoints";  // In a tenant's secret.
// How long kubelets may take to update a mounted secret.
constexpr absl::Duration kPropagationTime = absl::Minutes(3);
constexpr std::pair<const char*, std::string Credentials::*> kSecretFiles[] = {
    {"ca.crt", &Credentials::ca}, {"tls.crt", &Credentials::cert}, {"tls.key", &Credentials::key}};

Credentials ContentsOf(const api::Json& secret) {
  Credentials out;
  for (const auto& [file, member] : kSecretFiles) {
    absl::Base64Unescape(kube::TextAt(secret, {"data", file}), &(out.*member));
  }
  return out;
}

absl::StatusOr<Credentials> ReadUsersSecret(kube::Client* client, const api::TikvCluster& cluster) {
  const std::string& name = cluster.spec.tls->secret_name;
  ASSIGN_OR_RETURN(const api::Json secret, client->Get({&api::kSecrets, cluster.meta.ns, name}));
  Credentials out = ContentsOf(secret);
  for (const auto& [file, member] : kSecretFiles) {
    if ((out.*member).empty()) return tikv::NotFound("secret {} has no {}", name, file);
  }
  RETURN_IF_ERROR(tikv::Annotate(CheckCredentials(out), fmt::format("secret {}", name)));
  return out;
}

// Servers would load such a certificate, and then refuse each other.
absl::Status CheckUsable(const Credentials& own, const api::TikvCluster& cluster, absl::Time now) {
  const auto refuse = [&](const std::string& why) {
    return tikv::InvalidArgument("the certificate in secret {} {}",
                                 spec::TlsSecretName(cluster, spec::kPd), why);
  };
  if (!IsTrusted(own.cert, own.ca)) return refuse("is not signed by its ca.crt");
  if (now >= ReadCertificates(own.cert)[0].expires) return refuse("has expired");
  const std::string host = spec::HostOf(cluster, spec::PdServiceName(cluster));
  return CoversHost(own.cert, host) ? absl::OkStatus() : refuse("is not valid for " + host);
}

// Whether pods with the user's spec could work beside those that run.
absl::Status CheckChange(kube::Client* client, const api::TikvCluster& wanted,
                         const api::TikvCluster& running, const Credentials* in_use) {
  const std::string& name = wanted.spec.tls->secret_name;
  const std::string pd = spec::InstanceName(spec::PdGroupName(wanted), 0);
  const std::string host = spec::AdvertisedHost(wanted, pd);
  const bool other_secret = name != running.spec.tls->secret_name;
  const bool other_host = host != spec::AdvertisedHost(running, pd);
  if (name.empty() || (!other_secret && !other_host)) return absl::OkStatus();
  ASSIGN_OR_RETURN(const Credentials next, ReadUsersSecret(client, wanted));
  if (in_use != nullptr &&
      !(IsTrusted(next.cert, in_use->ca) && IsTrusted(in_use->cert, next.ca))) {
    return tikv::InvalidArgument("secret {} and the one in use do not trust each other's CA", name);
  }
  for (const std::string& needed : {host, spec::HostOf(wanted, pd)}) {
    if (CoversHost(next.cert, needed)) continue;
    return tikv::InvalidArgument("the certificate in secret {} is not valid for {}", name, needed);
  }
  return absl::OkStatus();
}

// Brings the operator's own secrets up to date.
class Issuer {
 public:
  Issuer(kube::Client* client, const api::TikvCluster& wanted, const api::TikvCluster& running,
         absl::Time now)
      : client_(client), wanted_(wanted), running_(running), tls_(*running.spec.tls), now_(now) {}

  // Returns the members' credentials; `others` gets the first failure with another secret.
  absl::StatusOr<Credentials> Run(absl::Status* others) {
    RETURN_IF_ERROR(tls_.CheckLifetimes());
    postponed_ = others;
    const std::string members = spec::TlsSecretName(running_, spec::kPd);
    ASSIGN_OR_RETURN(const api::Json ca_secret, Read(Named("ca")));
    ASSIGN_OR_RETURN(const api::Json members_secret, Read(members));
    others->Update(DeleteFormerClients(ca_secret));
    RETURN_IF_ERROR(EnsureAuthority(ca_secret, ContentsOf(members_secret).ca));
    ASSIGN_OR_RETURN(Credentials own, Ensure(members, {spec::kMemberCommonName, Hosts()}));
    if (wanted_.spec.tidb || running_.spec.tidb) {
      others->Update(
          Ensure(spec::TlsSecretName(running_, spec::kTidb), {spec::kTidbCommonName, TidbHosts()})
              .status());
    }
    for (const std::string& name : spec::ClientCommonNames(running_)) {
      others->Update(Ensure(Named(name), {name}).status());
    }
    return own;
  }

  // REQUIRES: Run has succeeded.
  absl::Status EnsureTenant(const api::TikvTenant& tenant) const {
    const std::string name = spec::TenantSecretName(tenant);
    const api::Json frame = TenantFrame(name, tenant);
    ASSIGN_OR_RETURN(const api::Json secret, ReadAny(name));
    const bool same_tenant =
        kube::TextAt(secret, {"metadata", "labels", kTenantLabel}) == tenant.meta.name;
    if (!secret.is_null() && !(same_tenant && CheckOwnership(secret, frame).ok())) {
      return tikv::AlreadyExists(
          "Secret {} exists and does not belong to this tenant: remove it, or give the tenant "
          "another name",
          name);
    }
    return Refresh(frame, secret, {spec::TenantCommonName(running_, tenant)}).status();
  }

 private:
  std::string Named(const std::string& suffix) const { return running_.meta.name + "-" + suffix; }

  // The CA stays as long as the claims, so that clients' certificates fit a cluster that reuses
  // them.
  api::Json Frame(const std::string& name) const {
    const bool kept = name == Named("ca") && running_.spec.claim_retention.when_deleted != "Delete";
    api::Json secret =
        spec::Frame(api::kSecrets, running_.meta.ns, name, spec::GroupLabels(running_, "tls", ""),
                    kept ? api::Owner() : spec::OwnerOf(running_));
    if (kept) {
      secret["metadata"]["labels"].erase(api::kAppInstanceLabel);
      secret["metadata"]["annotations"] = api::PruneGuards();
    }
    return secret;
  }

  api::Json TenantFrame(const std::string& name, const api::TikvTenant& tenant) const {
    spec::Labels labels = spec::GroupLabels(running_, "tls", "");
    labels[kTenantLabel] = tenant.meta.name;
    api::Json secret =
        spec::Frame(api::kSecrets, running_.meta.ns, name, labels,
                    {std::string(api::kTikvTenants.kind), tenant.meta.name, tenant.meta.uid});
    const std::string host = spec::AdvertisedHost(running_, spec::PdServiceName(running_));
    secret["data"][kEndpointsFile] =
        absl::Base64Escape(fmt::format("{}:{}", host, spec::kPdClientPort));
    return secret;
  }

  // Null if there is none.
  absl::StatusOr<api::Json> ReadAny(const std::string& name) const {
    absl::StatusOr<api::Json> secret = client_->Get({&api::kSecrets, running_.meta.ns, name});
    if (absl::IsNotFound(secret.status())) return api::Json();
    return secret;
  }

  // The same for one that must be the cluster's.
  absl::StatusOr<api::Json> Read(const std::string& name) const {
    absl::StatusOr<api::Json> secret = ReadAny(name);
    if (secret.ok() && !secret->is_null()) RETURN_IF_ERROR(CheckOwnership(*secret, Frame(name)));
    return secret;
  }

  absl::Status Write(api::Json secret, const api::Json& there, const Credentials& contents,
                     const char* annotation, const std::string& value) const {
    const bool same = ContentsOf(there) == contents &&
                      kube::TextAt(there, {"metadata", "annotations", annotation}) == value &&
                      (!secret.contains("data") ||
                       api::At(there, {"data", kEndpointsFile}) == secret["data"][kEndpointsFile]);
    const auto owned = [](const api::Json& object) {
      return kube::Find(object, {"metadata", "ownerReferences"}) != nullptr;
    };
    if (same && owned(there) == owned(secret)) return absl::OkStatus();
    secret["type"] = "kubernetes.io/tls";
    secret["metadata"]["annotations"][annotation] = value;
    for (const auto& [file, member] : kSecretFiles) {
      secret["data"][file] = absl::Base64Escape(contents.*member);
    }
    return client_->Apply(api::kSecrets, secret).status();
  }

  bool IsDue(const Certificate& cert, absl::Duration lifetime) const {
    return now_ >= cert.issued + std::min(lifetime, cert.expires - cert.issued) * 2 / 3;
  }

  // `distributed` is what the members trust, which matters if the CA's secret was lost.
  absl::Status EnsureAuthority(const api::Json& secret, const std::string& distributed) {
    authority_ = ContentsOf(secret);
    const std::string trusted = authority_.ca + distributed;
    authority_.ca = authority_.cert;  // A damaged bundle is no reason for another CA.
    if (!CheckCredentials(authority_).ok() ||
        IsDue(ReadCertificates(authority_.cert)[0], tls_.ca_lifetime)) {
      const Subject subject{fmt::format("{} CA {}", running_.meta.name, api::FormatTime(now_))};
      ASSIGN_OR_RETURN(authority_, IssueCertificate(subject, nullptr, now_, tls_.ca_lifetime));
    }
    const Certificate newest = ReadCertificates(authority_.cert)[0];
    authority_age_ = now_ - newest.issued;
    authority_expires_ = newest.expires;
    std::set<std::string> bundle = {newest.pem};
    // By then all that an older CA signed has been renewed or has expired.
    const bool keep_older = authority_age_ < 2 * tls_.lifetime;
    for (const Certificate& ca : ReadCertificates(trusted)) {
      if (keep_older && now_ < ca.expires) bundle.insert(ca.pem);
    }
    authority_.ca = absl::StrJoin(bundle, "");
    return Write(Frame(Named("ca")), secret, authority_, kClientsAnnotation,
                 absl::StrJoin(tls_.clients, ","));
  }

  absl::StatusOr<Credentials> Ensure(const std::string& name, Subject subject) const {
    ASSIGN_OR_RETURN(const api::Json secret, Read(name));
    return Refresh(Frame(name), secret, std::move(subject));
  }

  // `secret` is what exists, and `frame` what it should be apart from the credentials.
  absl::StatusOr<Credentials> Refresh(const api::Json& frame, const api::Json& secret,
                                      Subject subject) const {
    const std::string name = api::RefTo(frame).name;
    const std::string& request = wanted_.meta.Annotation(kRenewAnnotation);
    const std::string done = kube::TextAt(secret, {"metadata", "annotations", kRenewAnnotation});
    Credentials own = ContentsOf(secret);
    own.ca = authority_.ca;
    bool renew = !CheckCredentials(own).ok() || !IsTrusted(own.cert, own.ca) ||
                 ReadCertificates(own.cert)[0].subject.common_name != subject.common_name;
    if (!renew) {
      const Certificate cert = ReadCertificates(own.cert)[0];
      const bool asked =
          request != done || !std::ranges::includes(cert.subject.hosts, subject.hosts);
      const bool too_early =
          authority_age_ < kPropagationTime && !IsTrusted(own.cert, authority_.cert);
      if (asked && too_early) {
        postponed_->Update(
            tikv::Unavailable("secret {} is renewed once the pods have the new CA", name));
      }
      const absl::Duration grace = std::min(tls_.lifetime, cert.expires - cert.issued) / 6;
      const bool may = authority_age_ >= grace || now_ >= cert.expires - grace / 2;
      renew = (asked && !too_early) || (IsDue(cert, tls_.lifetime) && may);
      // Pods advertise their old names until they are restarted.
      std::set<std::string> hosts(subject.hosts.begin(), subject.hosts.end());
      hosts.insert(cert.subject.hosts.begin(), cert.subject.hosts.end());
      subject.hosts.assign(hosts.begin(), hosts.end());
    }
    if (renew) {
      ASSIGN_OR_RETURN(own, IssueCertificate(subject, &authority_, now_,
                                             std::min(tls_.lifetime, authority_expires_ - now_)));
      own.ca = authority_.ca;
    }
    RETURN_IF_ERROR(Write(frame, secret, own, kRenewAnnotation, renew ? request : done));
    return own;
  }

  // Wildcards, so that a new instance needs no new certificate.  Only this cluster trusts its CA.
  std::vector<std::string> Hosts() const {
    const std::string& ns = running_.meta.ns;
    const std::string pd = spec::PdServiceName(running_);
    std::set<std::string> hosts = {"localhost",
                                   pd,
                                   pd + "." + ns,
                                   "*." + ns + ".svc",
                                   "*." + ns + ".svc.cluster.local",
                                   spec::AdvertisedHost(running_, "*"),
                                   spec::AdvertisedHost(wanted_, "*")};
    return {hosts.begin(), hosts.end()};
  }

  // By name: with a wildcard, TiDB could pose as a store.
  std::vector<std::string> TidbHosts() const {
    const std::string group = spec::TidbGroupName(running_);
    std::set<std::string> hosts = {"localhost", group, spec::HostOf(running_, group)};
    for (const api::TikvCluster* cluster : {&wanted_, &running_}) {
      // Pods that are terminating keep their names during a rollout.
      for (int64_t i = 0; cluster->spec.tidb && i <= 2 * cluster->spec.tidb->replicas + 1; ++i) {
        hosts.insert(spec::HostOf(running_, spec::InstanceName(group, i)));
      }
    }
    return {hosts.begin(), hosts.end()};
  }

  absl::Status DeleteFormerClients(const api::Json& ca_secret) const {
    const std::set<std::string> known =
        absl::StrSplit(kube::TextAt(ca_secret, {"metadata", "annotations", kClientsAnnotation}),
                       ',', absl::SkipEmpty());
    for (const std::string& client : known) {
      if (std::ranges::count(tls_.clients, client) > 0) continue;
      const std::string name = Named("client-" + client);
      const absl::StatusOr<api::Json> secret = Read(name);
      if (!secret.ok() || secret->is_null()) continue;
      const kube::DeleteOptions only_that{.uid = kube::TextAt(*secret, {"metadata", "uid"})};
      RETURN_IF_ERROR(
          client_->Delete({&api::kSecrets, running_.meta.ns, name}, only_that).status());
    }
    return absl::OkStatus();
  }

  kube::Client* const client_;
  const api::TikvCluster &wanted_, &running_;
  const api::Tls& tls_;
  const absl::Time now_;
  Credentials authority_;  // `ca` is what everybody is to trust.
  absl::Duration authority_age_;
  absl::Time authority_expires_;
  absl::Status* postponed_ = nullptr;
};

// Returns the members' credentials.  A tenant's problem is not the cluster's.
absl::StatusOr<Credentials> IssueAll(Issuer issuer, const std::vector<api::TikvTenant>& tenants,
                                     ClusterCertificates* out) {
  absl::StatusOr<Credentials> own = issuer.Run(&out->problem);
  for (const api::TikvTenant& tenant : tenants)
    out->tenants[tenant.meta.uid] = own.ok() ? issuer.EnsureTenant(tenant) : own.status();
  return own;
}

}  // namespace

ClusterCertificates LoadCertificates(kube::Client* client, const api::TikvCluster& cluster,
                                     absl::Time now, const std::vector<api::TikvTenant>& tenants) {
  api::TikvCluster running = api::WithAcceptedSpec(cluster);
  // Until PD has started there is nothing to stay compatible with.
  if (!running.spec.tls || cluster.status.cluster_id.empty()) running = cluster;
  ClusterCertificates out;
  const bool issued = spec::OperatorIssuesCertificates(running);
  absl::StatusOr<Credentials> own =
      issued ? IssueAll(Issuer(client, cluster, running, now), tenants, &out)
             : ReadUsersSecret(client, running);
  if (own.ok() && !issued) {
    if (const absl::Status usable = CheckUsable(*own, running, now); !usable.ok()) own = usable;
  }
  if (own.ok()) out.in_use = *own;
  if (const absl::Status& status = own.status();
      absl::IsNotFound(status) || absl::IsInvalidArgument(status) || absl::IsAlreadyExists(status))
    out.lost = status;
  if (issued != spec::OperatorIssuesCertificates(cluster)) {
    out.problem = tikv::InvalidArgument("spec.tls.secretName cannot be added or removed");
    return out;
  }
  // Naming another secret is the way out if the one in use is gone.
  if (cluster.spec.tls->secret_name == running.spec.tls->secret_name)
    out.problem.Update(own.status());
  out.problem.Update(CheckChange(client, cluster, running, out.in_use ? &*out.in_use : nullptr));
  return out;
}

}  // namespace tikv_operator::node
