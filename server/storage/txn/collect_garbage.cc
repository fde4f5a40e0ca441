// Drops what no read at or after the safe point can see: of the versions up to there, all but the
// put that is visible then.
#include "server/storage/txn/command.h"

namespace tikv::server {
namespace {

// False when `take` wanted no more.
bool WalkGarbage(MvccReader* reader, const TxnKey& key, Unfinished* at,
                 absl::FunctionRef<bool(const Version&)> take) {
  std::optional<Version>& last_change = at->last_change;
  bool go_on = true;
  reader->WalkVersions(key, at->ts, [&](Version& version) {
    at->ts = version.commit_ts;
    if (!last_change && ChangesValue(version.type)) {
      last_change = std::move(version);
    } else {
      go_on = take(version);
    }
    return go_on;
  });
  // A delete goes last, or what it hides would be back in between.
  if (!go_on || !last_change || last_change->type != RecordType::kDelete) return go_on;
  return take(*std::exchange(last_change, std::nullopt));
}

}  // namespace

Plan PlanOf(const kvrpcpb::GCRequest& request) {
  const auto has_garbage = [&request](MvccReader* reader, const TxnKey& key) {
    Unfinished from{.ts = request.safe_point()};
    return !WalkGarbage(reader, key, &from, [](const Version&) { return false; });
  };
  return {.access = Access::kSettle,
          .sweep = Sweep{engine::Cf::kWrite, has_garbage},
          .written_ts = request.safe_point()};
}

Refusal Execute(const kvrpcpb::GCRequest& request, Scope* scope, kvrpcpb::GCResponse*) {
  Unfinished at = std::exchange(scope->unfinished, std::nullopt)
                      .value_or(Unfinished{.ts = request.safe_point()});
  const auto drop = [&](const Version& version) {
    scope->writer.CollectVersion(scope->keys[at.key], version);
    return scope->writer.byte_size() < Sweep::kBatchBytes;
  };
  while (at.key < scope->keys.size() &&
         WalkGarbage(&scope->reader, scope->keys[at.key], &at, drop)) {
    at = {at.key + 1, request.safe_point()};
  }
  if (at.key < scope->keys.size()) scope->unfinished = std::move(at);
  return {};
}

}  // namespace tikv::server
