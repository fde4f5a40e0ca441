#include "operator/node/clusters.h"

#include <absl/strings/escaping.h>

#include "lib/base/status.h"
#include "operator/spec/names.h"

namespace tikv_operator::node {
namespace {

// Passes that follow one another quickly, as when many pods change, share what PD said.
constexpr tikv::Duration kPictureLasts = std::chrono::seconds(2);
// Certificates are renewed long before they end.
constexpr tikv::Duration kSecretLasts = std::chrono::minutes(10);
constexpr tikv::Duration kMissingSecretLasts = std::chrono::seconds(10);

template <class... F>
struct Overloaded : F... {
  using F::operator()...;
};
template <class... F>
Overloaded(F...) -> Overloaded<F...>;  // clang 14 does not deduce it.

absl::StatusOr<kube::ObjectRef> Resolve(const api::Ref& ref) {
  const api::Resource* resource = api::FindResource(ref.kind);
  if (resource == nullptr) return tikv::Internal("kind {} is not known", ref.kind);
  return kube::ObjectRef{resource, ref.ns, ref.name};
}

// The cluster is gone, and so is all that it left behind.
bool IsNothing(const reconcile::Observed& seen) {
  return seen.cluster.meta.uid.empty() && seen.pd_groups.empty() && seen.kv_groups.empty() &&
         seen.pd_members.empty() && seen.stores.empty() && seen.pods.empty() &&
         seen.claims.empty() && seen.config_maps.empty() && seen.services.empty() &&
         seen.budgets.empty();
}

// What is gone needs not be deleted.
absl::Status OkIfGone(absl::Status status) {
  return absl::IsNotFound(status) ? absl::OkStatus() : status;
}

// Somebody else was faster, or the API server wants it later: nothing to tell people.
bool OnlyHasToBeTriedAgain(const absl::Status& status) {
  return absl::IsAborted(status) || absl::IsResourceExhausted(status);
}

}  // namespace

std::string AddressOfPd(const reconcile::Observed& seen) {
  std::string member;
  for (const api::Pod& pod : seen.pods) {
    if (pod.meta.Label(api::kComponentLabel) != spec::kPd) continue;
    if (pod.ready) return spec::PdAddress(seen.cluster);
    if (pod.serves) member = spec::HostOf(seen.cluster, pod.meta.name);
  }
  return member.empty() ? spec::PdAddress(seen.cluster)
                        : fmt::format("{}:{}", member, spec::kPdClientPort);
}

Clusters::Memory& Clusters::MemoryOf(const std::string& cluster) {
  std::lock_guard lock(mutex_);
  return memories_[cluster];
}

kube::Outcome Clusters::Pass(const std::string& cluster) {
  // Our own writes come back within moments, and wake this cluster up.
  if (!ports_.cache->CaughtUp(cluster)) return {absl::OkStatus(), std::chrono::seconds(1)};
  reconcile::Observed seen = ports_.cache->Observe(cluster);
  if (IsNothing(seen)) return Forget(cluster);
  Memory& memory = MemoryOf(cluster);
  LookAtPd(&memory, &seen);
  seen.failure = std::exchange(memory.failure, "");
  seen.configured = std::exchange(memory.configured, {});
  seen.allow_privileged_pods = ports_.allow_privileged_pods;
  // Short interruptions mend themselves; rights and definitions do not.
  const absl::Status blind = ports_.cache->failing();
  if (seen.failure.empty() && (absl::IsPermissionDenied(blind) || absl::IsNotFound(blind))) {
    seen.failure = fmt::format("cannot watch {}", tikv::Message(blind));
  }
  const reconcile::Plan plan = reconcile::Reconcile(seen);
  for (const reconcile::Action& action : plan.actions) {
    if (!ports_.may_write()) return {absl::OkStatus(), std::chrono::seconds(1)};
    const absl::Status status = Carry(seen.cluster, action, &memory);
    if (status.ok()) continue;
    if (!OnlyHasToBeTriedAgain(status)) {
      memory.failure = fmt::format("{}: {}", reconcile::Describe(action), tikv::Message(status));
    }
    return {tikv::Annotate(status, reconcile::Describe(action)), std::nullopt};
  }
  if (!plan.again) return {};
  return {absl::OkStatus(), absl::ToChronoNanoseconds(*plan.again)};
}

kube::Outcome Clusters::Forget(const std::string& cluster) {
  std::lock_guard lock(mutex_);
  memories_.erase(cluster);
  return {};
}

absl::StatusOr<Credentials> Clusters::ReadSecret(const api::TikvCluster& cluster) const {
  const std::string& name = cluster.spec.tls->secret_name;
  ASSIGN_OR_RETURN(const api::Json secret,
                   ports_.client->Get({&api::kSecrets, cluster.meta.ns, name}));
  Credentials out;
  for (const auto& [file, text] : {std::pair("ca.crt", &out.ca), std::pair("tls.crt", &out.cert),
                                   std::pair("tls.key", &out.key)}) {
    if (!absl::Base64Unescape(kube::TextAt(secret, {"data", file}), text) || text->empty()) {
      return tikv::NotFound("secret {} has no {}", name, file);
    }
  }
  RETURN_IF_ERROR(tikv::Annotate(CheckCredentials(out), fmt::format("secret {}", name)));
  return out;
}

absl::StatusOr<PdPort*> Clusters::Reach(const api::TikvCluster& cluster, Memory* memory) const {
  if (!cluster.spec.tls) return ports_.pd;
  const tikv::MonotonicTime now = ports_.clock->Now();
  const tikv::Duration lasts = memory->secure_pd ? kSecretLasts : kMissingSecretLasts;
  if (memory->read_at != tikv::MonotonicTime() && now - memory->read_at < lasts) {
    if (memory->secure_pd) return memory->secure_pd.get();
    return tikv::NotFound("{}", memory->tls_error);
  }
  memory->read_at = now;
  absl::StatusOr<Credentials> read = ReadSecret(cluster);
  if (!read.ok()) {
    memory->tls_error = tikv::Message(read.status());
    // What was read before is good for a while yet.
    if (memory->secure_pd) return memory->secure_pd.get();
    return read.status();
  }
  if (memory->credentials != *read) {
    memory->secure_pd = ports_.secure_pds(*read);
    memory->credentials = *std::move(read);
  }
  return memory->secure_pd.get();
}

void Clusters::LookAtPd(Memory* memory, reconcile::Observed* seen) const {
  const absl::StatusOr<PdPort*> port = Reach(seen->cluster, memory);
  if (!port.ok()) {
    seen->tls_error = seen->pd_error = tikv::Message(port.status());
    return;
  }
  if (seen->pods.empty()) {
    seen->pd_error = "no pod is running";
    return;
  }
  memory->pd_address = AddressOfPd(*seen);
  const tikv::MonotonicTime now = ports_.clock->Now();
  if (now - memory->looked_at >= kPictureLasts || !memory->pd) {
    absl::StatusOr<pdapi::Picture> picture = (*port)->Look(memory->pd_address);
    memory->looked_at = now;
    memory->pd_error = picture.ok() ? "" : std::string(tikv::Message(picture.status()));
    memory->pd.reset();
    if (picture.ok()) {
      memory->pd = *std::move(picture);
    } else {
      memory->read_at = tikv::MonotonicTime();  // It may have other certificates by now.
    }
  }
  seen->pd = memory->pd;
  seen->pd_error = memory->pd_error;
  seen->now = absl::FromUnixNanos(ports_.clock->Wall().nanos);  // Asking may have taken seconds.
}

absl::Status Clusters::Wrote(const std::string& cluster, const api::Ref& ref,
                             const absl::StatusOr<api::Json>& object) {
  if (object.ok()) ports_.cache->Wrote(cluster, ref, *object);
  return object.status();
}

absl::Status Clusters::Carry(const api::TikvCluster& owner, const reconcile::Action& action,
                             Memory* memory) {
  const std::string cluster = ClusterKey(owner.meta.ns, owner.meta.name);
  LOG_DEBUG(ports_.log, "action", {"cluster", cluster}, {"what", reconcile::Describe(action)});
  kube::Client& client = *ports_.client;
  return std::visit(
      Overloaded{[&](const reconcile::Apply& apply) -> absl::Status {
                   const api::Ref ref = api::RefTo(apply.object);
                   ASSIGN_OR_RETURN(const kube::ObjectRef object, Resolve(ref));
                   return Wrote(cluster, ref, client.Apply(*object.resource, apply.object));
                 },
                 [&](const reconcile::PutStatus& put) -> absl::Status {
                   ASSIGN_OR_RETURN(const kube::ObjectRef object, Resolve(put.ref));
                   return OkIfGone(
                       Wrote(cluster, put.ref, client.PutStatus(object, put.uid, put.status)));
                 },
                 [&](const reconcile::SetFinalizers& set) -> absl::Status {
                   ASSIGN_OR_RETURN(const kube::ObjectRef object, Resolve(set.ref));
                   const api::Json patch{{"metadata",
                                          {{"finalizers", set.finalizers},
                                           {"uid", set.uid},
                                           {"resourceVersion", set.resource_version}}}};
                   return OkIfGone(Wrote(cluster, set.ref, client.Merge(object, patch)));
                 },
                 [&](const reconcile::Delete& del) { return Delete(cluster, del); },
                 [&](const reconcile::PdCall& call) -> absl::Status {
                   memory->pd.reset();  // What it said is no longer so.
                   ASSIGN_OR_RETURN(PdPort* const port, Reach(owner, memory));
                   return port->Do(memory->pd_address, call.call);
                 },
                 [&](const reconcile::Configure& ask) -> absl::Status {
                   ASSIGN_OR_RETURN(PdPort* const port, Reach(owner, memory));
                   ASSIGN_OR_RETURN(std::string refusal, port->Post(ask.url, ask.body));
                   memory->configured.push_back({ask.who, ask.config, std::move(refusal)});
                   return absl::OkStatus();
                 },
                 [&](const reconcile::Event& event) -> absl::Status {
                   ASSIGN_OR_RETURN(const kube::ObjectRef object, Resolve(event.ref));
                   ports_.events->Record({object, ports_.cache->UidOf(event.ref), event.warning,
                                          event.reason, event.message});
                   return absl::OkStatus();
                 }},
      action);
}

absl::Status Clusters::Delete(const std::string& cluster, const reconcile::Delete& del) {
  ASSIGN_OR_RETURN(const kube::ObjectRef object, Resolve(del.ref));
  kube::DeleteOptions options{.uid = del.uid};
  if (del.grace) options.grace_seconds = absl::ToInt64Seconds(*del.grace);
  if (del.evict) RETURN_IF_ERROR(OkIfGone(ports_.client->Evict(object, options)));
  // An eviction is not answered by what is left.
  const absl::StatusOr<api::Json> left =
      del.evict ? ports_.client->Get(object) : ports_.client->Delete(object, options);
  RETURN_IF_ERROR(OkIfGone(left.status()));
  if (left.ok() && !left->is_null()) return Wrote(cluster, del.ref, left);
  ports_.cache->Deleted(cluster, del.ref, del.uid);
  return absl::OkStatus();
}

}  // namespace tikv_operator::node
