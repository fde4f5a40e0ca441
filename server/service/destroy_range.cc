#include "server/service/destroy_range.h"

#include "lib/base/status.h"
#include "lib/engine/write_batch.h"
#include "lib/rpc/typed.h"
#include "server/codec/keys.h"
#include "server/storage/mvcc/txn_spans.h"

namespace tikv::server {
namespace {

using kvrpcpb::UnsafeDestroyRangeRequest;
using kvrpcpb::UnsafeDestroyRangeResponse;

// One by one: dropping a table file with tombstones would bring released locks back for a moment.
absl::Status DeleteLocks(std::string lower, std::string upper, engine::KvEngine* engine) {
  constexpr uint32_t kBatchKeys = 1024;
  engine::WriteBatch batch;
  const auto it = engine->NewIterator(
      engine::Cf::kLock,
      {.lower = std::move(lower), .upper = std::move(upper), .fill_cache = false});
  for (it->SeekToFirst(); it->Valid(); it->Next()) {
    if (!HasTxnForm(engine::Cf::kLock, StripDataPrefix(it->key()))) continue;
    batch.Delete(engine::Cf::kLock, it->key());
    if (batch.count() == kBatchKeys) RETURN_IF_ERROR(engine->Write(&batch));
  }
  RETURN_IF_ERROR(it->status());
  return engine->Write(&batch, {.sync = true});
}

absl::Status CheckDestroy(const UnsafeDestroyRangeRequest& request, const RequestGate& gate) {
  constexpr size_t kMaxRequestBytes = 32 << 10;
  if (request.ByteSizeLong() > kMaxRequestBytes)
    return InvalidArgument("the start or end key is too long");
  RETURN_IF_ERROR(gate.CheckCluster(request.context()));
  const std::string& start = request.start_key();
  const std::string& end = request.end_key();
  if (start.empty() || start >= end)
    return InvalidArgument("the range needs a start key and a greater end key");
  if (const StorageError error = gate.CheckTxnRange("UnsafeDestroyRange", start, end)) {
    return InvalidArgument("{}", error.AbortText());
  }
  return absl::OkStatus();
}

absl::StatusOr<std::vector<KeySpan>> FindParts(engine::KvEngine* engine, engine::Cf cf,
                                               const KeySpan& span, bool has_lookalikes) {
  const std::shared_ptr<const engine::Snapshot> snapshot = engine->GetSnapshot();
  const RegionView all(std::make_shared<RegionRange>(), snapshot.get(), snapshot);
  TxnValueFinder values(&all);
  const auto iterate = [&](const engine::SummaryFilter* needs_file) {
    return snapshot->NewIterator(cf, {.lower = DataKey(span.lower),
                                      .upper = DataKey(span.upper),
                                      .fill_cache = false,
                                      .needs_file = needs_file,
                                      .keys_only = true});
  };
  return FindTxnSpans(cf, span, iterate, has_lookalikes ? &values : nullptr);
}

absl::Status Destroy(const KeySpan& span, bool has_lookalikes, engine::KvEngine* engine) {
  using engine::Cf;
  ASSIGN_OR_RETURN(const auto records, FindParts(engine, Cf::kWrite, span, has_lookalikes));
  ASSIGN_OR_RETURN(const auto values, FindParts(engine, Cf::kDefault, span, has_lookalikes));
  RETURN_IF_ERROR(DeleteLocks(DataKey(span.lower), DataKey(span.upper), engine));
  // Values last: a record must not outlive its own.
  for (const auto& [cf, parts] : {std::pair(Cf::kWrite, &records), {Cf::kDefault, &values}}) {
    for (const KeySpan& part : *parts) {
      RETURN_IF_ERROR(engine->DeleteFilesInRange(cf, DataKey(part.lower), DataKey(part.upper)));
    }
  }
  return engine->Sync();
}

// One request: tells PD, deletes in the background, tells PD again, and answers.
struct DestroyRangeTask : std::enable_shared_from_this<DestroyRangeTask> {
  using Outcome = RangeChangeLog::Outcome;

  DestroyRangeTask(UnsafeDestroyRangeRequest asked,
                   rpc::Responder<UnsafeDestroyRangeResponse> reply, const RangeChangeLog* log)
      : request(std::move(asked)), responder(std::move(reply)), changes(log) {}

  void Start(engine::KvEngine* engine, TaskRunner* background) {
    changes->Begin({request.start_key(), request.end_key(), /*deletion=*/true},
                   [self = shared_from_this(), engine, background](const RegionError& error,
                                                                   RangeChangeLog::Entry entry) {
                     if (error) return self->Answer(error.message());
                     self->recorded = std::move(entry);
                     if (!background->TryPost([self, engine] { self->Run(engine); }))
                       self->End(Outcome::kUnchanged, "gc worker is busy");
                   });
  }

  void Run(engine::KvEngine* engine) {
    if (const RegionError late = changes->CheckInTime(recorded))
      return End(Outcome::kUnchanged, late.message());
    End(Outcome::kChanged, Message(Destroy(KeySpan::OfPlain(request.start_key(), request.end_key()),
                                           has_lookalikes, engine)));
  }

  void End(Outcome outcome, std::string_view error) {
    changes->End(
        recorded, outcome,
        [self = shared_from_this(), error = std::string(error)](const RegionError& unreported) {
          self->Answer(error.empty() && unreported ? unreported.message() : error);
        });
  }

  void Answer(std::string_view error) {
    UnsafeDestroyRangeResponse response;
    response.set_error(std::string(error));
    responder.Reply(response);
  }

  const UnsafeDestroyRangeRequest request;
  rpc::Responder<UnsafeDestroyRangeResponse> responder;
  const RangeChangeLog* const changes;
  RangeChangeLog::Entry recorded;
  bool has_lookalikes = false;
};

}  // namespace

void RegisterDestroyRange(rpc::Server* server, const RequestGate* gate, engine::KvEngine* engine,
                          TaskRunner* background, const RangeChangeLog* changes,
                          const SafePointGuard* history) {
  using Responder = rpc::Responder<UnsafeDestroyRangeResponse>;
  rpc::Unary<UnsafeDestroyRangeRequest, UnsafeDestroyRangeResponse>(
      *server, "/tikvpb.Tikv/UnsafeDestroyRange",
      [=](const UnsafeDestroyRangeRequest& request, const rpc::CallContext&, Responder responder) {
        const auto task =
            std::make_shared<DestroyRangeTask>(request, std::move(responder), changes);
        if (history->standby_position() != 0) return task->Answer("the cluster is a standby");
        task->has_lookalikes = gate->HasLookalikes();
        const absl::Status status = CheckDestroy(request, *gate);
        status.ok() ? task->Start(engine, background) : task->Answer(Message(status));
      });
}

}  // namespace tikv::server
