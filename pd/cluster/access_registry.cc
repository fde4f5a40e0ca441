#include "pd/cluster/access_registry.h"

#include <algorithm>
#include <utility>

#include "lib/base/bytes.h"
#include "lib/base/memcomparable.h"
#include "pd/cluster/handover.h"
#include "pd/meta/reserved_keys.h"
#include "protocol/reason.h"

namespace tikv::pd {
namespace {

bool GrantsKeyspace(const Grant& grant, uint32_t id) {
  return std::count(grant.keyspaces().begin(), grant.keyspaces().end(), id) > 0;
}

absl::Status CheckEtcdPrefix(const std::string& prefix) {
  const std::string_view taken = meta::ReservedPrefixIn(meta::KeySelector::Prefix(prefix));
  if (taken.empty()) return absl::OkStatus();
  return InvalidArgument(R"(an etcd prefix must not overlap "{}", which the cluster uses)", taken);
}

absl::Status CheckNewGrant(const Grant& grant, bool api_v2) {
  RETURN_IF_ERROR(protocol::CheckGrant(grant, api_v2));
  for (const std::string& prefix : grant.etcd_prefixes()) RETURN_IF_ERROR(CheckEtcdPrefix(prefix));
  for (const protocol::GrantedRange& range : protocol::RangesOf(grant)) {
    if (WithoutVersionSuffix(range.end) == range.end) continue;
    return InvalidArgument("no region can end after the prefix {} (in hex)", Hex(range.prefix));
  }
  return absl::OkStatus();
}

int FormatOfTable(const AccessTable& table) {
  int format = kAccessControlFormat;
  for (const Grant& grant : table.grants())
    format = std::max(format, protocol::FormatOfGrant(grant));
  return format;
}

absl::Status CheckCopyOfTable(const AccessTable& copy) {
  constexpr uint64_t kMaxVersion = uint64_t{1} << 53;
  if (copy.version() > kMaxVersion || !AccessTable::Mode_IsValid(copy.mode())) {
    return InvalidArgument("its version or mode is invalid");
  }
  std::string_view previous;
  for (const Grant& grant : copy.grants()) {
    // A rebuilt PD may not know the API version yet.
    RETURN_IF_ERROR(CheckNewGrant(grant, /*api_v2=*/!grant.keyspaces().empty()));
    if (grant.name() <= previous || !Grant::Role_IsValid(grant.role())) {
      return InvalidArgument("the grant of {} is out of order or has an unknown role",
                             grant.name());
    }
    previous = grant.name();
  }
  return protocol::CheckTable(copy);
}

}  // namespace

void AccessRegistry::Change(const AccessChange& change, const std::string& caller,
                            Callback<absl::StatusOr<AccessChange>> done) {
  leader_->Change<AccessChange>(
      [&](const LockedState& state, MetaOps* ops) { return Apply(state, change, caller, ops); },
      std::move(done));
}

void AccessRegistry::SetLimits(const LimitChange& limits, const std::string& caller,
                               Callback<absl::StatusOr<AccessChange>> done) {
  leader_->Change<AccessChange>(
      [&](const LockedState& state, MetaOps* ops) {
        std::optional<Grant> grant;  // Apply answers NotFound if there is none.
        if (const Grant* old = table_.Find(limits.name)) {
          grant = *old;
          grant->set_rate(limits.rate.value_or(old->rate()));
          grant->set_quota_bytes(limits.quota_bytes.value_or(old->quota_bytes()));
        }
        return Apply(state, {.grants = {{limits.name, grant}}}, caller, ops);
      },
      std::move(done));
}

absl::Status AccessRegistry::CheckEnforceable() const {
  const LockedState state = leader_->Lock();
  RETURN_IF_ERROR(CheckWritable(state));
  return enforcement_->CheckAuthentication(state);
}

bool AccessRegistry::IsMember(const std::string& name) const {
  return std::ranges::count(leader_->host().member_names, name) > 0;
}

void AccessRegistry::Load(const LockedState& state, GrantTable table) {
  table_ = std::move(table);
  FollowKeyKinds(state);
}

void AccessRegistry::FollowKeyKinds(const LockedState& state) {
  unsplit_.clear();
  for (const Grant& grant : table_.contents()->grants()) NoteBounds(state, grant);
}

absl::Status AccessRegistry::Adopt(const LockedState& state, const AccessTable& copy) {
  // The store offers it again, and its heartbeats raise a format that PD has forgotten.
  if (copy.version() <= table_.version() || state->format < FormatOfTable(copy)) {
    return absl::OkStatus();
  }
  // An outdated store must not open a rebuilt PD.  Another has the mode that the recovery found.
  if (table_.lost() && copy.mode() < table_.mode()) return absl::OkStatus();
  RETURN_IF_ERROR(Annotate(CheckCopyOfTable(copy), "cannot adopt the store's access table"));
  MetaOps ops;
  Install(state, GrantTable(copy), &ops);
  leader_->Write(state, std::move(ops));
  leader_->Warn(
      {fmt::format("adopting a store's newer access table: version {}, mode {}, {} grants",
                   copy.version(), AccessTable::Mode_Name(copy.mode()), copy.grants_size())});
  return absl::OkStatus();
}

void AccessRegistry::DropKeyspace(const LockedState& state, uint32_t id, MetaOps* ops) {
  AccessChange change;
  for (const Grant& grant : table_.contents()->grants()) {
    if (!GrantsKeyspace(grant, id)) continue;
    std::optional<Grant>& rest = change.grants[grant.name()] = grant;
    auto& ids = *rest->mutable_keyspaces();
    ids.erase(std::remove(ids.begin(), ids.end(), id), ids.end());
    if (ids.empty() && grant.prefixes().empty() && grant.etcd_prefixes().empty()) rest.reset();
  }
  if (!change.grants.empty()) Install(state, NextTable(change), ops);
}

void AccessRegistry::RequestSplits(const LockedState& state) {
  constexpr int kMaxLookups = 2'048, kMaxRequests = 128;
  if (!state->prepared) return;
  auto bound = unsplit_.begin();
  for (int i = 0, requests = 0;
       i < kMaxLookups && requests < kMaxRequests && bound != unsplit_.end(); ++i) {
    const RegionPtr region = state->regions.ByKey(*bound);
    if (region == nullptr) {
      ++bound;
    } else if (region->start() == *bound) {
      bound = unsplit_.erase(bound);
    } else {
      checkers_->SplitSoon(state, *bound);
      ++requests;
      bound = region->end().empty() ? unsplit_.end() : unsplit_.lower_bound(region->end());
    }
  }
}

absl::StatusOr<AccessChange> AccessRegistry::Apply(const LockedState& state,
                                                   const AccessChange& change,
                                                   const std::string& caller, MetaOps* ops) {
  if (table_.lost()) return CheckWritable(state);
  RETURN_IF_ERROR(CheckNotHandingOver(leader_->host().meta));
  RETURN_IF_ERROR(enforcement_->CheckTableIsNewest(state));
  RETURN_IF_ERROR(CheckGrants(state, change.grants));
  GrantTable next = NextTable(change);
  AccessChange made{.grants = table_.ChangesTo(next)};
  if (next.mode() != table_.mode()) made.mode = next.mode();
  if (!made.mode && made.grants.empty()) return made;

  RETURN_IF_ERROR(protocol::CheckTable(*next.contents()));
  RETURN_IF_ERROR(CheckWritable(state));
  if (next.mode() > table_.mode()) RETURN_IF_ERROR(enforcement_->CheckAuthentication(state));
  RETURN_IF_ERROR(CheckKeepsAccess(next, caller));
  Install(state, std::move(next), ops);
  return made;
}

absl::Status AccessRegistry::CheckGrants(const LockedState& state,
                                         const GrantChanges& grants) const {
  for (const auto& [name, grant] : grants) {
    const std::string shown = name.substr(0, protocol::kMaxGrantNameBytes);
    const Grant* old = table_.Find(name);
    if (!grant && old == nullptr) return NotFound("{} has no grant", shown);
    if (!grant) continue;
    RETURN_IF_ERROR(Annotate(CheckNewGrant(*grant, state->api_v2()), shown));
    if (const int needed = protocol::FormatOfGrant(*grant); needed > kAccessControlFormat) {
      RETURN_IF_ERROR(CheckFeatureFormat("a read-only grant, or a name of more than 64 characters,",
                                         needed, state->usable_format()));
    }
    if (IsMember(name) && grant->role() != Grant::ADMIN) {
      return InvalidArgument("{} is in security.member-cn, so it is always an administrator", name);
    }
    for (const uint32_t id : grant->keyspaces()) {
      // A rebuilt PD has grants of keyspaces that it does not know.
      if (state->keyspaces.ById(id).ok() || (old != nullptr && GrantsKeyspace(*old, id))) continue;
      return InvalidArgument("{}: keyspace {} does not exist", name, id);
    }
  }
  return absl::OkStatus();
}

absl::Status AccessRegistry::CheckWritable(const LockedState& state) const {
  if (table_.lost()) {
    return protocol::WithReason(
        protocol::Reasons::TEMPORARY,
        Unavailable("PD was rebuilt, and waits for a store's copy of the access table"));
  }
  // Once there is a table, an old store must not keep anybody from revoking a grant.
  return CheckFeatureFormat("access control", kAccessControlFormat,
                            table_.version() == 0 ? state->usable_format() : state->format);
}

absl::Status AccessRegistry::CheckKeepsAccess(const GrantTable& next,
                                              const std::string& caller) const {
  const Grant* own = next.Find(caller);
  const bool admin = IsMember(caller) || (own != nullptr && own->role() == Grant::ADMIN);
  if (admin || next.mode() != AccessTable::ENFORCE) return absl::OkStatus();
  return FailedPrecondition(
      R"(this change would lock you out: "{}" needs the role admin in mode enforce)", caller);
}

// By the clock, so that it also exceeds the versions that a lost PD has given out.
GrantTable AccessRegistry::NextTable(const AccessChange& change) const {
  AccessTable next = table_.With(change.grants);
  next.set_mode(change.mode.value_or(table_.mode()));
  next.set_version(
      std::max<uint64_t>({2, table_.version() + 1, static_cast<uint64_t>(leader_->NowMs())}));
  return GrantTable(std::move(next));
}

void AccessRegistry::Install(const LockedState& state, GrantTable next, MetaOps* ops) {
  const GrantChanges changes = table_.ChangesTo(next);
  table_ = std::move(next);
  const FixedBounds& bounds = table_.bounds(state->decodable());
  std::erase_if(unsplit_, [&](const std::string& key) { return !bounds.Contains(key); });
  for (const auto& [name, grant] : changes) {
    const std::string key = leader_->keys().Grants() + name;
    ops->push_back(grant ? meta::Op::Put(key, grant->SerializeAsString()) : meta::Op::Delete(key));
    if (grant) NoteBounds(state, *grant);
  }
  AccessTable head;
  head.set_version(table_.version());
  head.set_mode(table_.mode());
  ops->push_back(meta::Op::Put(leader_->keys().AccessHead(), head.SerializeAsString()));
  storage_->FollowGrants(state, changes, ops);
}

void AccessRegistry::NoteBounds(const LockedState& state, const Grant& grant) {
  for (const protocol::GrantedRange& range : protocol::RegionRangesOf(grant, state->decodable())) {
    unsplit_.insert({range.start, range.end});
  }
}

}  // namespace tikv::pd
