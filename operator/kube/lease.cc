#include "operator/kube/lease.h"

#include <absl/time/time.h>

#include "lib/base/status.h"

namespace tikv_operator::kube {
namespace {

std::string MicroTime(tikv::WallTime time) {
  return absl::FormatTime("%Y-%m-%dT%H:%M:%E6SZ", absl::FromUnixNanos(time.nanos),
                          absl::UTCTimeZone());
}

int64_t WholeSeconds(tikv::Duration d) {
  return std::chrono::duration_cast<std::chrono::seconds>(d).count();
}

}  // namespace

Lease::Lease(LeasePorts ports, LeaseOptions options, tikv::Task on_held, tikv::Task on_lost)
    : ports_(std::move(ports)),
      options_(std::move(options)),
      on_held_(std::move(on_held)),
      on_lost_(std::move(on_lost)),
      master_(ports_.metrics
                  ->AddGaugeFamily("leader_election_master_status",
                                   "1 while this replica holds the lease.", {"name"})
                  .With({options_.name})) {}

Lease::~Lease() { ports_.strand->Cancel(next_); }

void Lease::Start() {
  ports_.strand->Post([this] { Try(); });
}

bool Lease::held() const { return ports_.clock->Now().nanos < held_until_; }

void Lease::Try() {
  const bool had = held_until_ != 0;
  const absl::Status status = TryOnce();
  // Another replica that was faster is no trouble.
  const bool outrun = absl::IsAlreadyExists(status) || absl::IsAborted(status);
  if (!status.ok() && !outrun) LOG_WARN(ports_.log, "lease not renewed", {"why", status});
  master_.Set(held() ? 1 : 0);
  if (had && !held()) {
    LOG_ERROR(ports_.log, "lease lost", {"name", options_.name});
    return std::move(on_lost_)();
  }
  if (!had && held()) {
    LOG_INFO(ports_.log, "lease held", {"name", options_.name}, {"holder", options_.holder});
    std::move(on_held_)();
  }
  // Two that wait must not try in step for ever.
  const tikv::Duration jitter(ports_.random->Uniform(options_.retry.count() / 5 + 1));
  next_ = ports_.strand->PostAfter(options_.retry + jitter, [this] { Try(); });
}

absl::Status Lease::TryOnce() {
  if (!mine_.is_null()) {
    const absl::Status renewed = Write(std::exchange(mine_, nullptr), options_.holder);
    if (!absl::IsAborted(renewed) && !absl::IsNotFound(renewed)) return renewed;
  }
  const ObjectRef ref{&kLeases, options_.ns, options_.name};
  absl::StatusOr<Json> lease = ports_.client->Get(ref);
  if (absl::IsNotFound(lease.status())) {
    return Write({{"apiVersion", kLeases.api_version},
                  {"kind", kLeases.kind},
                  {"metadata", {{"name", options_.name}, {"namespace", options_.ns}}}},
                 options_.holder);
  }
  RETURN_IF_ERROR(lease.status());
  if (IsFree(*lease)) return Write(*std::move(lease), options_.holder);
  if (held_until_ != 0) held_until_ = 1;  // Somebody has taken it from us, at whatever time.
  return absl::OkStatus();
}

bool Lease::IsFree(const Json& lease) {
  const std::string holder = TextAt(lease, {"spec", "holderIdentity"});
  if (holder.empty() || holder == options_.holder) return true;
  const std::string version = TextAt(lease, {"metadata", "resourceVersion"});
  if (version != seen_version_) {
    seen_version_ = version;
    seen_at_ = ports_.clock->Now();
  }
  // Theirs may be longer than ours.
  const std::chrono::seconds theirs(IntegerAt(lease, {"spec", "leaseDurationSeconds"}).value_or(0));
  const tikv::Duration duration = std::max<tikv::Duration>(options_.duration, theirs);
  return ports_.clock->Now() - seen_at_ >= duration;
}

absl::Status Lease::Write(Json lease, const std::string& holder) {
  // From before the call: another replica counts from when it sees the change.
  const tikv::MonotonicTime now = ports_.clock->Now();
  const std::string time = MicroTime(ports_.clock->Wall());
  Json& spec = lease["spec"];
  if (!spec.is_object()) spec = Json::object();
  if (TextAt(lease, {"spec", "holderIdentity"}) != holder && !holder.empty()) {
    spec["acquireTime"] = time;
    spec["leaseTransitions"] = IntegerAt(spec, {"leaseTransitions"}).value_or(-1) + 1;
  }
  spec["holderIdentity"] = holder;
  spec["renewTime"] = time;
  spec["leaseDurationSeconds"] = holder.empty() ? 1 : WholeSeconds(options_.duration);
  const bool is_new = TextAt(lease, {"metadata", "resourceVersion"}).empty();
  absl::StatusOr<Json> written =
      is_new ? ports_.client->Create(kLeases, lease) : ports_.client->Replace(kLeases, lease);
  RETURN_IF_ERROR(written.status());
  mine_ = *std::move(written);
  held_until_ = holder.empty() ? 0 : (now + options_.duration - options_.margin).nanos;
  return absl::OkStatus();
}

void Lease::Release() {
  ports_.strand->Cancel(next_);
  if (!held()) return;
  absl::StatusOr<Json> lease = ports_.client->Get({&kLeases, options_.ns, options_.name});
  if (!lease.ok() || TextAt(*lease, {"spec", "holderIdentity"}) != options_.holder) return;
  if (absl::Status status = Write(*std::move(lease), ""); !status.ok()) {
    LOG_WARN(ports_.log, "lease not released", {"why", status});
  }
}

}  // namespace tikv_operator::kube
