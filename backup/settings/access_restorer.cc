#include "backup/settings/access_restorer.h"

#include "backup/repository/manifest.h"
#include "backup/settings/keyspaces.h"
#include "client/admin/access_api.h"
#include "lib/base/status.h"

namespace tikv::client {
namespace {

using Json = nlohmann::json;
using AccessMode = AccessRecord::Mode;

// PD's item with the names whose grants a standby has from its primary.
constexpr char kFollowedGrantsItem[] = "standby-grants";

absl::Status Unprotected(std::string_view why) {
  return FailedPrecondition(
      "the data is from a cluster that enforces access control, but {}. To go on without its "
      "grants and mode, add --without-access-control",
      why);
}

bool RefusesGrant(const absl::Status& status) {
  return PdAnswered(status, 400) || PdAnswered(status, 409);
}

}  // namespace

std::string GrantNames(const std::map<std::string, Json>& grants) {
  constexpr size_t kMaxShown = 10;
  Json names = Json::array();
  for (const auto& [name, grant] : grants) {
    if (names.size() == kMaxShown)
      return fmt::format("{} and {} more", ListOf(names), grants.size() - kMaxShown);
    names.push_back(name);
  }
  return ListOf(names);
}

absl::Status AccessRestorer::ReadTarget() {
  ASSIGN_OR_RETURN(access_, cluster_.ReadIfServed(kAccessPath));
  ASSIGN_OR_RETURN(keyspaces_, ReadKeyspaces(&cluster_));
  target_ = AccessRecord::OfCluster(access_, keyspaces_);
  return CheckTableKnown(access_);
}

std::string AccessRestorer::Obstacle() const {
  return access_.is_null() ? "its PD is too old" : TextAt(access_, "cannot_enforce");
}

// "" for a member, which needs no grant.
std::string AccessRestorer::LockableCaller() const {
  const Json& caller = MemberOf(access_, "caller");
  return MemberOf(caller, "member") == true ? "" : TextAt(caller, "name");
}

absl::Status AccessRestorer::Check(const AccessRecord& wanted) {
  RETURN_IF_ERROR(ReadTarget());
  if (wanted.mode != AccessMode::kEnforce || target_.mode == AccessMode::kEnforce)
    return absl::OkStatus();
  if (!Obstacle().empty()) return Unprotected("this one cannot: " + Obstacle());
  const std::string caller = LockableCaller();
  if (caller.empty() || (target_.grants.contains(caller) ? target_ : wanted).HasAdmin(caller))
    return absl::OkStatus();
  return Unprotected(
      fmt::format("that would lock you out here: first run `tikv-ctl access grant {} --role admin`",
                  Printable(caller)));
}

absl::Status AccessRestorer::CheckProtects(const AccessRecord& source) {
  if (source.mode != AccessMode::kEnforce) return absl::OkStatus();
  RETURN_IF_ERROR(ReadTarget());
  return target_.mode == AccessMode::kEnforce ? absl::OkStatus() : Unprotected("this one does not");
}

absl::Status AccessRestorer::Withhold(AccessRecord* wanted, bool also_mode) {
  RETURN_IF_ERROR(ReadTarget());
  if (NumberAt(access_, "version") == 0) return absl::OkStatus();
  const GrantChanges changes = GrantChanges::Of(target_, *wanted, {}, "");
  for (const auto& [name, grant] : changes.set) wanted->grants.erase(name);
  if (!changes.set.empty())
    progress_.Warn(
        "these grants may have been revoked since the backup, and are restored only with "
        "--regrant: " +
        GrantNames(changes.set));
  if (also_mode && wanted->mode > target_.mode) {
    progress_.Warn(fmt::format("the mode of access control stays {}; --regrant raises it to {}",
                               target_.ModeName(), wanted->ModeName()));
    wanted->mode = target_.mode;
  }
  return absl::OkStatus();
}

absl::Status AccessRestorer::Add(const AccessRecord& wanted) {
  if (wanted.empty()) return absl::OkStatus();
  ASSIGN_OR_RETURN(const GrantChanges changes, Plan(wanted, {}));
  if (!cluster_.is_current()) {
    progress_.Warn("grants need the cluster format of 0.2.0, and were not restored");
    return absl::OkStatus();
  }
  if (!changes.set.empty())
    progress_.Note("restoring these grants; repeat any later revocations: " +
                   GrantNames(changes.set));
  return Apply(changes, wanted);
}

absl::Status AccessRestorer::AddMode(AccessRecord wanted) {
  RETURN_IF_ERROR(ReadTarget());
  std::erase_if(wanted.grants,
                [this](const auto& named) { return named.first != LockableCaller(); });
  return Add(wanted);
}

absl::Status AccessRestorer::Follow(const AccessRecord& wanted) {
  ASSIGN_OR_RETURN(const std::string stored, cluster_.items().Read(kFollowedGrantsItem));
  if (stored.empty() && wanted.empty()) return absl::OkStatus();
  std::set<std::string> followed;
  if (!stored.empty() && !DecodeJson(stored, &followed))
    return DataLoss("PD's record of the standby's grants is damaged");
  ASSIGN_OR_RETURN(const GrantChanges changes, Plan(wanted, followed));
  std::erase_if(followed, [&](const std::string& name) { return !target_.grants.contains(name); });
  // First, or after a crash a new grant would count as the standby's own, and never be revoked.
  for (const auto& [name, grant] : changes.set) followed.insert(name);
  RETURN_IF_ERROR(cluster_.items().Write(kFollowedGrantsItem, JsonText(followed)));
  RETURN_IF_ERROR(Apply(changes, wanted));
  for (const std::string& name : changes.revoke) followed.erase(name);
  return cluster_.items().Write(kFollowedGrantsItem, JsonText(followed));
}

absl::Status AccessRestorer::Adopt(const AccessRecord& own) {
  std::set<std::string> names;
  for (const auto& [name, grant] : own.grants) names.insert(name);
  return cluster_.items().Write(kFollowedGrantsItem, names.empty() ? "" : JsonText(names));
}

absl::StatusOr<GrantChanges> AccessRestorer::Plan(const AccessRecord& wanted,
                                                  const std::set<std::string>& followed) {
  RETURN_IF_ERROR(Check(wanted));
  AccessRecord possible = wanted;
  possible.LimitTo(keyspaces_);
  const auto reduced = AccessBetween::Of(wanted, possible).outdated;
  if (!reduced.empty())
    progress_.Warn("these grants name keyspaces that do not exist here: " + GrantNames(reduced));
  return GrantChanges::Of(target_, possible, followed, LockableCaller());
}

// The mode comes last, because the caller may need one of the grants.
absl::Status AccessRestorer::Apply(const GrantChanges& changes, const AccessRecord& wanted) {
  for (const std::string& name : changes.kept)
    progress_.Warn(fmt::format("the grant of {} stays as it is here, although the source's differs",
                               Printable(name)));
  for (const std::string& name : changes.revoke) RETURN_IF_ERROR(Revoke(name));
  if (!changes.set.empty()) RETURN_IF_ERROR(SetGrants(changes.set));
  RETURN_IF_ERROR(RaiseMode(wanted));
  RETURN_IF_ERROR(AwaitStores(&cluster_, &progress_));
  // A tenant whose regions are not split is only refused for longer.
  const auto split = AwaitInForce(cluster_.rest(), std::chrono::seconds(30), kAccessSummaryPath);
  if (!split.ok())
    progress_.Warn(fmt::format("some grants are pending: {}", Message(split.status())));
  return absl::OkStatus();
}

absl::Status AccessRestorer::SetGrants(const std::map<std::string, Json>& grants) {
  absl::Status all =
      cluster_.rest().Call("POST", std::string(kAccessPath) + "/grants", grants).status();
  if (!RefusesGrant(all) && !PdAnswered(all, 413)) return all;
  // An outdated grant must neither stay if its successor is refused, nor be in another's way.
  for (const auto& [name, grant] : grants) {
    if (target_.grants.contains(name)) RETURN_IF_ERROR(Revoke(name));
  }
  for (const auto& [name, grant] : grants) {
    absl::Status one = cluster_.rest().Call("PUT", GrantPath(name), grant).status();
    if (one.ok()) continue;
    if (!RefusesGrant(one)) return one;
    progress_.Warn(
        fmt::format("the grant of {} was not restored: {}", Printable(name), Message(one)));
  }
  return absl::OkStatus();
}

absl::Status AccessRestorer::Revoke(const std::string& name) {
  const absl::Status status = cluster_.rest().Call("DELETE", GrantPath(name), nullptr).status();
  return PdAnswered(status, 404) ? absl::OkStatus() : status;
}

absl::Status AccessRestorer::RaiseMode(const AccessRecord& wanted) {
  RETURN_IF_ERROR(ReadTarget());  // Somebody may have raised it further meanwhile.
  if (wanted.mode <= target_.mode) return absl::OkStatus();
  absl::Status raised =
      Annotate(PutAccessMode(cluster_.rest(), wanted.ModeName()),
               fmt::format("cannot set the mode of access control to {}", wanted.ModeName()));
  if (wanted.mode == AccessMode::kEnforce || !absl::IsFailedPrecondition(raised)) return raised;
  progress_.Warn(std::string(Message(raised)));
  return absl::OkStatus();
}

}  // namespace tikv::client
