#include "server/service/destroy_range.h"

#include "lib/base/memcomparable.h"
#include "lib/base/status.h"
#include "lib/engine/write_batch.h"
#include "lib/rpc/typed.h"
#include "server/codec/keys.h"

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
    batch.Delete(engine::Cf::kLock, it->key());
    if (batch.count() == kBatchKeys) RETURN_IF_ERROR(engine->Write(&batch));
  }
  RETURN_IF_ERROR(it->status());
  return engine->Write(&batch, {.sync = true});
}

absl::Status Destroy(const UnsafeDestroyRangeRequest& request, const RequestGate& gate,
                     engine::KvEngine* engine) {
  RETURN_IF_ERROR(gate.CheckCluster(request.context()));
  const std::string& start = request.start_key();
  const std::string& end = request.end_key();
  if (start.empty() || start >= end)
    return InvalidArgument("the range needs a start key and a greater end key");
  if (const StorageError error = gate.CheckTxnRange("UnsafeDestroyRange", start, end)) {
    return InvalidArgument("{}", error.AbortText());
  }
  RETURN_IF_ERROR(
      DeleteLocks(DataKey(EncodeMemcomparable(start)), DataKey(EncodeMemcomparable(end)), engine));
  // Values last: a record must not outlive its own.
  for (const engine::Cf cf : {engine::Cf::kWrite, engine::Cf::kDefault}) {
    RETURN_IF_ERROR(engine->DeleteFilesInRange(cf, DataKey(EncodeMemcomparable(start)),
                                               DataKey(EncodeMemcomparable(end))));
  }
  return engine->Sync();
}

}  // namespace

void RegisterDestroyRange(rpc::Server* server, const RequestGate* gate, engine::KvEngine* engine,
                          TaskRunner* background, const UnversionedChangeReporter& report_change) {
  using Responder = rpc::Responder<UnsafeDestroyRangeResponse>;
  rpc::Unary<UnsafeDestroyRangeRequest, UnsafeDestroyRangeResponse>(
      *server, "/tikvpb.Tikv/UnsafeDestroyRange",
      [=](const UnsafeDestroyRangeRequest& request, const rpc::CallContext&, Responder responder) {
        const auto answer = [responder = std::make_shared<Responder>(std::move(responder))](
                                std::string_view error) {
          UnsafeDestroyRangeResponse response;
          response.set_error(std::string(error));
          responder->Reply(response);
        };
        constexpr size_t kMaxRequestBytes = 32 << 10;
        if (request.ByteSizeLong() > kMaxRequestBytes)
          return answer("the start or end key is too long");
        const auto destroy = [=] {
          if (const absl::Status s = Destroy(request, *gate, engine); !s.ok())
            return answer(Message(s));
          report_change(
              [answer](const RegionError& error) { answer(error ? error.message() : ""); });
        };
        if (!background->TryPost(destroy)) {
          answer("gc worker is busy");
        }
      });
}

}  // namespace tikv::server
