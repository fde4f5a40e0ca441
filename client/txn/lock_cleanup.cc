#include "client/txn/lock_cleanup.h"

#include <span>

#include "client/txn/batches.h"
#include "client/txn/errors.h"
#include "proto/extension_fields.h"

namespace tikv::client {
namespace {

void BuildCleanup(const Cleanup& cleanup, std::span<const std::string> keys, StoreRequest* out) {
  const auto fill = [&](auto* request) {
    request->set_start_version(cleanup.start_ts);
    for (const std::string& key : keys) request->add_keys(key);
    if (cleanup.kind != Cleanup::Kind::kCommit) AddPrimaryHash(request, cleanup.primary_hash);
    return request;
  };
  switch (cleanup.kind) {
    case Cleanup::Kind::kCommit:
      fill(out->mutable_commit())->set_commit_version(cleanup.ts);
      return out->mutable_commit()->set_commit_role(kvrpcpb::Secondary);
    case Cleanup::Kind::kRollback:
      fill(out->mutable_batchrollback());
      return;
    case Cleanup::Kind::kResolve:
      return fill(out->mutable_resolvelock())->set_commit_version(cleanup.ts);
    case Cleanup::Kind::kPessimisticRollback:
      return fill(out->mutable_pessimisticrollback())->set_for_update_ts(cleanup.ts);
  }
}

absl::Status CleanupStatus(const StoreResponse& response, const KeyCodec& codec) {
  if (response.commit().has_error()) return StatusOf(response.commit().error(), codec);
  if (response.batchrollback().has_error()) {
    return StatusOf(response.batchrollback().error(), codec);
  }
  if (response.resolvelock().has_error()) return StatusOf(response.resolvelock().error(), codec);
  const auto& errors = response.pessimisticrollback().errors();
  return errors.empty() ? absl::OkStatus() : StatusOf(errors[0], codec);
}

}  // namespace

void CleanUpKeys(TxnContext* context, const Cleanup& cleanup, std::vector<std::string> keys,
                 Callback<absl::Status> done) {
  const auto shared = std::make_shared<const std::vector<std::string>>(std::move(keys));
  const auto refusal = std::make_shared<absl::Status>();
  BatchPlan plan = PlanForKeys(shared);
  plan.cancelled = cleanup.cancelled;
  plan.build = [cleanup, shared](Batch batch, StoreRequest* request) {
    BuildCleanup(cleanup, std::span(*shared).subspan(batch.begin, batch.size()), request);
  };
  plan.handle = [context, refusal](Batch, StoreResponse& response, NextStepCallback next) {
    refusal->Update(CleanupStatus(response, *context->codec));
    std::move(next)(NextStep::kDone);
  };
  RunBatches(context, std::move(plan),
             [refusal, done = std::move(done)](const absl::Status& status) mutable {
               refusal->Update(status);
               std::move(done)(*refusal);
             });
}

void CleanUpRegions(TxnContext* context, const Cleanup& cleanup, KeyRange range,
                    Callback<absl::Status> done) {
  const auto part = std::make_shared<KeyRange>();
  StoreCall call{.key = range.start,
                 .build =
                     [cleanup, range, part](const Region& region, StoreRequest* request) {
                       *part = range.Within(region.range());
                       BuildCleanup(cleanup, {}, request);
                     },
                 .extra_time = context->timeout,  // A region may hold millions of locks.
                 .cancelled = cleanup.cancelled};
  CallStore(context, std::move(call),
            [context, cleanup, range, part,
             done = std::move(done)](const absl::StatusOr<StoreResponse>& response) mutable {
              const absl::Status status =
                  response.ok() ? CleanupStatus(*response, *context->codec) : response.status();
              if (!status.ok() || !range.Skip(*part)) {
                return std::move(done)(status);
              }
              CleanUpRegions(context, cleanup, std::move(range), std::move(done));
            });
}

}  // namespace tikv::client
