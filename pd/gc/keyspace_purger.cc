#include "pd/gc/keyspace_purger.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "lib/base/memcomparable.h"
#include "lib/env/executor.h"
#include "lib/rpc/channel.h"
#include "lib/rpc/typed.h"
#include "pd/cluster/cluster.h"
#include "pd/cluster/handover.h"
#include "pd/gc/route.h"
#include "pd/meta/standby_position.h"
#include "proto/kvrpcpb_txn.pb.h"

namespace tikv::pd {
namespace {

// A predicate: whether a range of encoded keys lies within the keyspace.
auto WithinKeyspace(uint32_t id) {
  return [bounds = KeyspaceBounds(id)](const KeyRange& range) {
    const auto& [start, end] = range;
    return !end.empty() &&
           ((start >= bounds[0] && end <= bounds[1]) || (start >= bounds[2] && end <= bounds[3]));
  };
}

void RemoveRulesOfKeyspace(uint32_t id, RulePatch& patch) {
  const auto within = WithinKeyspace(id);
  const auto inside = [&](const auto& rule) {
    return within({rule.second->start, rule.second->end});
  };
  for (const auto& [name, group] : patch.base()) {
    if (std::ranges::none_of(group.rules, inside)) continue;
    RuleGroup& edited = patch.Edit(name);
    std::erase_if(edited.rules, inside);
    if (edited.rules.empty()) edited = RuleGroup();
  }
}

std::optional<std::string> PlainBound(std::string_view bound) {
  return DecodeMemcomparable(&bound);
}

template <class Response>
absl::Status StatusOfDeletion(const absl::StatusOr<Response>& response) {
  if (!response.ok()) return response.status();
  if (response->has_region_error()) return Unavailable("{}", response->region_error().message());
  return response->error().empty() ? absl::OkStatus() : Aborted("{}", response->error());
}

}  // namespace

template <class F>
auto KeyspacePurger::InTerm(F step) {
  return [this, step, term = term_](auto... results) {
    cluster_->host().executor->Post([this, step, term, results...] {
      if (cluster_->host().meta->leader_term() == term) step(results...);
    });
  };
}

Callback<absl::Status> KeyspacePurger::Then(void (KeyspacePurger::*step)()) {
  return InTerm([this, step](const absl::Status& s) { s.ok() ? (this->*step)() : OnFailure(s); });
}

void KeyspacePurger::OnBecomeLeader(uint64_t term) {
  cluster_->host().executor->Post([this, term] {
    if (std::exchange(term_, term) == term) return;
    deleted_to_.clear();
    SchedulePass();
  });
}

void KeyspacePurger::SchedulePass() {
  cluster_->host().executor->PostAfter(std::chrono::seconds(1), InTerm([this] { BeginPass(); }));
}

void KeyspacePurger::BeginPass() {
  const auto idle = [](const ClusterState& s) { return s.keyspaces.deletions().empty(); };
  if (!cluster_->bootstrapped() || cluster_->Read(idle)) return SchedulePass();
  if (!CheckNotHandingOver(cluster_->host().meta).ok()) return SchedulePass();
  const auto standby = meta::ReadStandbyPosition(cluster_->host().meta);
  if (!standby.ok()) return SchedulePass();
  cluster_->keyspaces().BeginPurges(
      standby->has_value(), InTerm([this](const absl::StatusOr<std::vector<uint32_t>>& ready) {
        queue_ = ready.value_or(std::vector<uint32_t>());
        DeleteNextRegion();
      }));
}

void KeyspacePurger::DeleteNextRegion() {
  if (queue_.empty()) return SchedulePass();
  // Under API V1, keys that look like a keyspace's belong to somebody else.
  if (!cluster_->Read([](const ClusterState& s) { return s.api_v2(); })) return DeleteRecords();
  const auto [raw_start, raw_end, txn_start, txn_end] = KeyspaceBounds(queue_.back());
  std::string& from = deleted_to_.try_emplace(queue_.back(), raw_start).first->second;
  if (from == raw_end) from = txn_start;
  if (from == txn_end) return DeletePlacementRules();

  const auto route = cluster_->Read([&](const ClusterState& s) { return RouteOf(s, from); });
  if (!route.ok()) return OnFailure(route.status());
  const bool raw = from < raw_end;
  std::string end = raw ? raw_end : txn_end;
  if (!route->region->Contains(end)) end = route->region->end();
  if (raw) {
    DeleteRange<kvrpcpb::RawDeleteRangeRequest, kvrpcpb::RawDeleteRangeResponse>(
        *route, "RawDeleteRange", end);
  } else {
    DeleteRange<kvrpcpb::DeleteRangeRequest, kvrpcpb::DeleteRangeResponse>(*route, "KvDeleteRange",
                                                                           end);
  }
}

template <class Request, class Response>
void KeyspacePurger::DeleteRange(const RegionRoute& route, const char* method,
                                 const std::string& end) {
  const std::string place = fmt::format("region {} at {}", route.region->meta.id(), route.address);
  const auto start_key = PlainBound(deleted_to_.at(queue_.back())), end_key = PlainBound(end);
  if (!start_key || !end_key) {
    return OnFailure(
        FailedPrecondition("{} ends at an invalid key: merge it into the next", place));
  }
  Request request;
  request.set_start_key(*start_key);
  request.set_end_key(*end_key);
  kvrpcpb::Context& context = *request.mutable_context() = route.Context(cluster_->cluster_id());
  context.set_api_version(kvrpcpb::V2);
  context.set_keyspace_id(queue_.back());
  context.set_disk_full_opt(kvrpcpb::AllowedOnAlmostFull);
  rpc::CallUnary<Response>(
      *channels_->Get(route.address), fmt::format("/tikvpb.Tikv/{}", method), request,
      {.timeout = std::chrono::seconds(20), .runner = cluster_->host().executor},
      InTerm([this, place, end](const absl::StatusOr<Response>& response) {
        const absl::Status status = StatusOfDeletion(response);
        if (!status.ok()) return OnFailure(Annotate(status, place));
        deleted_to_[queue_.back()] = end;
        DeleteNextRegion();
      }));
}

void KeyspacePurger::DeletePlacementRules() {
  cluster_->rules().Change(
      [this](RulePatch& patch) { RemoveRulesOfKeyspace(queue_.back(), patch); },
      InTerm([this](const absl::Status& s) {
        // The rules stay if no others would cover the range.
        const bool needed = absl::IsFailedPrecondition(s) || absl::IsInvalidArgument(s);
        s.ok() || needed ? DeleteLabelRules() : OnFailure(s);
      }));
}

void KeyspacePurger::DeleteLabelRules() {
  const auto within = WithinKeyspace(queue_.back());
  std::vector<std::string> ids;
  cluster_->Read([&](const ClusterState& s) {
    for (const RegionLabelRule* rule : s.labels.All()) {
      if (std::ranges::all_of(rule->ranges, within)) ids.push_back(rule->id);
    }
  });
  cluster_->labels().Patch({}, ids, Then(&KeyspacePurger::DeleteEtcdKeys));
}

// A tenant may have too many for one change.  Without a term, the store deletes them in parts.
void KeyspacePurger::DeleteEtcdKeys() {
  const auto folder = meta::KeySelector::Prefix(fmt::format("/keyspaces/tidb/{}/", queue_.back()));
  cluster_->host().meta->Commit({.then = {meta::Op::DeleteRange(folder)}},
                                [next = Then(&KeyspacePurger::DeleteRecords)](
                                    const absl::StatusOr<meta::TxnResult>& result) mutable {
                                  std::move(next)(result.status());
                                });
}

void KeyspacePurger::DeleteRecords() {
  cluster_->keyspaces().FinishPurge(queue_.back(), Then(&KeyspacePurger::OnPurged));
}

void KeyspacePurger::OnPurged() {
  cluster_->Warn({fmt::format("keyspace {} has been purged", queue_.back())});
  deleted_to_.erase(queue_.back());
  queue_.pop_back();
  DeleteNextRegion();
}

void KeyspacePurger::OnFailure(const absl::Status& why) {
  cluster_->keyspaces().NotePurgeFailure(queue_.back(), why);
  queue_.pop_back();
  Then (&KeyspacePurger::DeleteNextRegion)(absl::OkStatus());  // Posted, to keep the stack flat.
}

}  // namespace tikv::pd
