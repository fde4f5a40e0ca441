#include "operator/node/clusters.h"

#include <algorithm>

#include "lib/base/status.h"
#include "operator/node/certificates.h"
#include "operator/node/ownership.h"
#include "operator/node/quota.h"
#include "operator/reconcile/health.h"
#include "operator/reconcile/rules.h"
#include "operator/spec/names.h"
#include "operator/spec/revision.h"

namespace tikv_operator::node {
namespace {

// Passes that follow one another quickly, as when many pods change, share what PD said.
constexpr tikv::Duration kPictureLasts = std::chrono::seconds(2);
constexpr tikv::Duration kSecretLasts = std::chrono::seconds(2);

template <class... F>
struct Overloaded : F... {
  using F::operator()...;
};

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
         seen.budgets.empty() && seen.backups.empty() && seen.schedules.empty() &&
         seen.tenants.empty();
}

// What is gone needs not be deleted.
absl::Status OkIfGone(absl::Status status) {
  return absl::IsNotFound(status) ? absl::OkStatus() : status;
}

// Somebody else was faster, or the API server wants it later: nothing to tell people.
bool OnlyHasToBeTriedAgain(const absl::Status& status) {
  return absl::IsAborted(status) || absl::IsResourceExhausted(status);
}

bool IsRejection(const absl::Status& status) {
  return absl::IsInvalidArgument(status) || absl::IsPermissionDenied(status);
}

// Changes with all that decides which certificates a cluster needs.
std::string EditsOf(const api::TikvCluster& cluster) {
  return spec::HashOf(fmt::format("{}/{}/{}/{}", cluster.meta.uid, cluster.meta.generation,
                                  cluster.meta.Annotation(kRenewAnnotation),
                                  cluster.status.rollout.accepted));
}

bool IsRunningPd(const api::Pod& pod) {
  return pod.meta.Label(api::kComponentLabel) == spec::kPd && (pod.runs || pod.ready);
}
bool IsServingPd(const api::Pod& pod) { return IsRunningPd(pod) && (pod.serves || pod.ready); }

pdapi::Extras ExtrasFor(const reconcile::Observed& seen) {
  const auto has_keyspace = [](const api::TikvTenant& t) { return !t.spec.keyspace.empty(); };
  return {.rules = reconcile::NeedsToSeeRules(seen.cluster),
          .keyspaces = std::ranges::any_of(seen.tenants, has_keyspace)};
}

}  // namespace

std::string AddressOfPd(const reconcile::Observed& seen, size_t failures) {
  std::vector<std::string> addresses;
  bool listed = false;  // By the service.
  for (const api::Pod& pod : seen.pods) {
    if (pod.meta.Label(api::kComponentLabel) != spec::kPd || (!pod.ready && !pod.serves)) continue;
    listed |= pod.ready;
    addresses.push_back(
        fmt::format("{}:{}", spec::HostOf(seen.cluster, pod.meta.name), spec::kPdClientPort));
  }
  if (listed || addresses.empty()) addresses.push_back(spec::PdAddress(seen.cluster));
  return addresses.rbegin()[static_cast<ptrdiff_t>(failures % addresses.size())];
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
  memory.job_logs.Read(ports_.client, ports_.clock, &seen);
  LookAtSecrets(&memory, &seen);
  LookAtVolumes(&memory, &seen);
  if (!LookAtPd(cluster, &memory, &seen)) {
    return {Carry(seen.cluster, reconcile::WithdrawReadiness(seen), &memory),
            std::chrono::milliseconds(500)};
  }
  seen.crds_outdated = memory.crds_outdated;
  seen.failures = std::exchange(memory.failures, {});
  seen.configured = std::exchange(memory.configured, {});
  seen.allow_privileged_pods = ports_.allow_privileged_pods;
  // Short interruptions mend themselves; rights and definitions do not.
  const absl::Status blind = ports_.cache->failing();
  if (absl::IsPermissionDenied(blind) || absl::IsNotFound(blind)) {
    seen.failures.push_back(
        {"", reconcile::kActionFailed, fmt::format("cannot watch {}", tikv::Message(blind))});
  }
  const reconcile::Plan plan = reconcile::Reconcile(seen);
  kube::Outcome outcome;
  if (plan.again) outcome.again = absl::ToChronoNanoseconds(*plan.again);
  if (!seen.pd && std::ranges::any_of(seen.pods, IsServingPd)) outcome.again = kPictureLasts;
  for (const reconcile::Task& task : plan.tasks) {
    const absl::Status status = Carry(seen.cluster, task, &memory);
    if (absl::IsCancelled(status)) return {absl::OkStatus(), std::chrono::seconds(1)};
    if (!task.refusable || !absl::IsFailedPrecondition(status)) outcome.status.Update(status);
    if (!status.ok() && task.required) break;
  }
  return outcome;
}

absl::Status Clusters::Carry(const api::TikvCluster& owner, const reconcile::Task& task,
                             Memory* memory) {
  for (const reconcile::Action& action : task.actions) {
    if (!ports_.may_write()) return absl::CancelledError("this replica no longer leads");
    const absl::Status status = Carry(owner, action, memory);
    if (status.ok()) continue;
    absl::Status failed = tikv::Annotate(status, reconcile::Describe(action));
    // The Service may still list a dead member.  If PD stays silent, the next look reports that.
    const bool pd_silent =
        std::holds_alternative<reconcile::PdCall>(action) && absl::IsDeadlineExceeded(status);
    if (!OnlyHasToBeTriedAgain(status) && !pd_silent) {
      memory->failures.push_back({task.subject, reconcile::FailureReason(action, status),
                                  std::string(tikv::Message(failed))});
    }
    return failed;
  }
  return absl::OkStatus();
}

kube::Outcome Clusters::Forget(const std::string& cluster) {
  std::lock_guard lock(mutex_);
  memories_.erase(cluster);
  return {};
}

void Clusters::LookAtSecrets(Memory* memory, reconcile::Observed* seen) const {
  const bool fresh = ports_.clock->Now() - memory->read_at < kSecretLasts &&
                     memory->read_for == EditsOf(seen->cluster);
  if (!fresh && ports_.may_write()) {
    memory->dependencies = ReadDependencies(ports_.client, seen->cluster, memory->dependencies);
    RefreshCertificates(*seen, memory);
    memory->read_at = ports_.clock->Now();
    memory->read_for = EditsOf(seen->cluster);
  }
  seen->dependencies = memory->dependencies;
  seen->tenant_secrets = memory->tenant_secrets.Problems();
  seen->tls_error = memory->tls_error;
  seen->certificates_lost = memory->certificates_lost;
  if (memory->credentials) seen->ca = spec::HashOf(memory->credentials->ca);
}

void Clusters::RefreshCertificates(const reconcile::Observed& seen, Memory* memory) const {
  const tikv::MonotonicTime now = ports_.clock->Now();
  const std::vector<api::TikvTenant> tenants = memory->tenant_secrets.Due(seen.tenants, now);
  if (!seen.cluster.spec.tls) {
    memory->tls_error = memory->certificates_lost = "";
    return memory->credentials.reset();
  }
  ClusterCertificates read = LoadCertificates(ports_.client, seen.cluster, seen.now, tenants);
  for (const auto& [uid, result] : read.tenants) memory->tenant_secrets.Record(uid, result, now);
  memory->tls_error = tikv::Message(read.problem);
  if (read.in_use || !read.lost.ok()) memory->certificates_lost = tikv::Message(read.lost);
  // Without new credentials, the old ones are good for a while yet.
  if (!read.in_use || memory->credentials == read.in_use) return;
  if (memory->credentials && !IsTrusted(read.in_use->cert, memory->credentials->ca)) {
    const api::Meta& meta = seen.cluster.meta;
    ports_.events->Record({{&api::kTikvClusters, meta.ns, meta.name},
                           meta.uid,
                           true,
                           "AuthorityReplaced",
                           "the servers' certificate is now from a CA that was not trusted before: "
                           "clients need the new ca.crt"});
  }
  memory->secure_pd = ports_.secure_pds(*read.in_use);
  memory->credentials = std::move(read.in_use);
}

absl::StatusOr<PdPort*> Clusters::Reach(const api::TikvCluster& cluster,
                                        const Memory& memory) const {
  if (!cluster.spec.tls) return ports_.pd;
  if (memory.secure_pd) return memory.secure_pd.get();
  return tikv::NotFound("{}", memory.tls_error);
}

// An operator that is confined to namespaces, or whose chart is older, may not read them.
void Clusters::LookAtVolumes(Memory* memory, reconcile::Observed* seen) const {
  const tikv::MonotonicTime now = ports_.clock->Now();
  for (const api::Claim& claim : seen->claims) {
    if (const auto known = memory->volumes.find(claim.volume); known != memory->volumes.end()) {
      seen->volumes.insert(*known);
    } else if (claim.phase == "Bound" && !claim.volume.empty() &&
               now >= memory->volumes_refused_until) {
      const absl::StatusOr<api::Json> object =
          ports_.client->Get({&api::kVolumes, "", claim.volume});
      const auto volume = object.ok() ? api::PersistentVolume::Parse(*object) : object.status();
      if (volume.ok()) seen->volumes[claim.volume] = *volume;
      if (!volume.ok()) memory->volumes_refused_until = now + std::chrono::minutes(1);
    }
  }
  memory->volumes = seen->volumes;
}

// A cluster whose PD has failed goes on without it, and learns of its return in the background.
std::optional<PdLook::Result> Clusters::AskPd(const std::string& cluster, PdPort* port,
                                              Memory* memory) const {
  if (ports_.pd_pool == nullptr) return port->Look(memory->pd_address, memory->extras);
  if (memory->look == nullptr) {
    memory->look = std::make_unique<PdLook>(
        ports_.pd_pool,
        [port, owner = memory->secure_pd, address = memory->pd_address, extras = memory->extras] {
          return port->Look(address, extras);
        },
        [this, cluster] { ports_.wake(cluster); });
  }
  std::optional<PdLook::Result> result =
      memory->look->Await(std::chrono::milliseconds(memory->pd_error.empty() ? 100 : 10));
  if (result) memory->look.reset();
  return result;
}

bool Clusters::LookAtPd(const std::string& cluster, Memory* memory,
                        reconcile::Observed* seen) const {
  const absl::StatusOr<PdPort*> port = Reach(seen->cluster, *memory);
  if (!port.ok() || std::ranges::none_of(seen->pods, IsRunningPd)) {
    seen->pd_error = port.ok() ? "no pod of PD is running" : tikv::Message(port.status());
    memory->look.reset();  // What it finds would be outdated by the time that it is used.
    return true;
  }
  memory->pd_address = AddressOfPd(*seen, memory->pd_failures);
  const tikv::MonotonicTime now = ports_.clock->Now();
  const pdapi::Extras extras = ExtrasFor(*seen);
  if (now - memory->looked_at >= kPictureLasts || !memory->pd || memory->extras != extras) {
    if (memory->look == nullptr) memory->extras = extras;
    memory->pd.reset();
    std::optional<PdLook::Result> picture = AskPd(cluster, *port, memory);
    if (!picture && memory->pd_error.empty()) return false;
    if (picture && !picture->ok() && !seen->cluster.status.cluster_id.empty())
      ++memory->pd_failures;
    if (picture && picture->ok()) {
      memory->pd_failing_since.reset();
    } else if (memory->pd_error.empty() && !seen->cluster.status.cluster_id.empty()) {
      // Clients ride out an election, or a service that still lists a stopped member.
      constexpr std::chrono::seconds kGrace{6};  // Longer than one request may hang.
      if (!memory->pd_failing_since) memory->pd_failing_since = now;
      if (now < *memory->pd_failing_since + kGrace) return false;
    }
    memory->looked_at = now;
    if (picture) memory->pd_error = tikv::Message(picture->status());
    if (picture && picture->ok()) memory->pd = **std::move(picture);
  }
  seen->pd = memory->pd;
  seen->pd_error = memory->pd_error;
  seen->now = absl::FromUnixNanos(ports_.clock->Wall().nanos);  // Asking may have taken a while.
  return true;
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
      Overloaded{[&](const reconcile::Apply& apply) { return Apply(cluster, apply); },
                 [&](const reconcile::DryRun& dry_run) { return DryRun(dry_run); },
                 [&](const reconcile::Probe& probe) {
                   return ports_.pd->Probe(probe.address, probe.connect);
                 },
                 [&](const reconcile::Patch& patch) -> absl::Status {
                   ASSIGN_OR_RETURN(const kube::ObjectRef object, Resolve(patch.ref));
                   api::Json body = patch.patch;
                   if (!patch.uid.empty()) body["metadata"]["uid"] = patch.uid;
                   return OkIfGone(Wrote(cluster, patch.ref, client.Merge(object, body)));
                 },
                 [&](const reconcile::PutStatus& put) { return PutStatus(cluster, put, memory); },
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
                   ASSIGN_OR_RETURN(PdPort* const port, Reach(owner, *memory));
                   return port->Do(memory->pd_address, call.call);
                 },
                 [&](const reconcile::Configure& ask) -> absl::Status {
                   ASSIGN_OR_RETURN(PdPort* const port, Reach(owner, *memory));
                   ASSIGN_OR_RETURN(const auto refusal, port->Post(ask.url, ask.body));
                   memory->configured.push_back(
                       {ask.who, ask.config, refusal.text, refusal.needs_restart});
                   return absl::OkStatus();
                 },
                 [&](const reconcile::SetRootPassword& ask) -> absl::Status {
                   ASSIGN_OR_RETURN(std::string refusal,
                                    ApplyRootPassword(&client, ports_.sql, owner, ask));
                   memory->configured.push_back(
                       {reconcile::SetRootPassword::kWho, ask.version, std::move(refusal)});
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

absl::Status Clusters::Apply(const std::string& cluster, const reconcile::Apply& apply) {
  const api::Ref ref = api::RefTo(apply.object);
  ASSIGN_OR_RETURN(const kube::ObjectRef object, Resolve(ref));
  // The cache holds only our own objects, so it cannot tell that a name is taken.
  if (kube::TextAt(apply.object, {"metadata", "uid"}).empty()) {
    const absl::StatusOr<api::Json> there = ports_.client->Get(object);
    RETURN_IF_ERROR(there.ok() ? CheckOwnership(*there, apply.object) : OkIfGone(there.status()));
    // Our pod has lost the labels by which it is watched.  Its spec cannot change.
    if (there.ok() && object.resource == &api::kPods) {
      const api::Json patch = {{"metadata", {{"labels", apply.object["metadata"]["labels"]}}}};
      return Wrote(cluster, ref, ports_.client->Merge(object, patch));
    }
  }
  absl::StatusOr<api::Json> made = ports_.client->Apply(*object.resource, apply.object);
  if (IsRejection(made.status()) && !apply.fallback.is_null()) {
    absl::StatusOr<api::Json> second = ports_.client->Apply(*object.resource, apply.fallback);
    if (second.ok()) made = std::move(second);
  }
  return Wrote(cluster, ref, made);
}

// An older CRD drops unknown fields without an error, so only the answer tells.
absl::Status Clusters::PutStatus(const std::string& cluster, const reconcile::PutStatus& put,
                                 Memory* memory) {
  ASSIGN_OR_RETURN(const kube::ObjectRef object, Resolve(put.ref));
  const absl::StatusOr<api::Json> written = ports_.client->PutStatus(object, put.uid, put.status);
  RETURN_IF_ERROR(OkIfGone(Wrote(cluster, put.ref, written)));
  if (!written.ok() || object.resource != &api::kTikvClusters) return absl::OkStatus();
  bool dropped = false;
  for (const auto& field : put.status.items())
    dropped |= kube::Find(*written, {"status", field.key().c_str()}) == nullptr;
  if (std::exchange(memory->crds_outdated, dropped) == dropped) return absl::OkStatus();
  return absl::CancelledError("the plan was made for other CRDs");
}

absl::Status Clusters::DryRun(const reconcile::DryRun& dry_run) {
  ASSIGN_OR_RETURN(const kube::ObjectRef object, Resolve(api::RefTo(dry_run.object)));
  const auto attempt = [&](const api::Json& wanted) {
    absl::Status status = ports_.client->DryRun(*object.resource, wanted);
    if (!IsQuotaRefusal(status)) return status;
    const api::Json old = ports_.client->Get(object).value_or(api::Json());
    return FitsQuotaAsReplacement(tikv::Message(status), old) ? absl::OkStatus() : status;
  };
  const absl::Status status = attempt(dry_run.object);
  const bool second =
      IsRejection(status) && !dry_run.fallback.is_null() && attempt(dry_run.fallback).ok();
  return second ? absl::OkStatus() : status;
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
