#include "server/service/batch_stream.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "lib/base/status.h"
#include "server/service/batch_refusal.h"
#include "server/service/undetermined.h"

namespace tikv::server {

namespace {

// Their dispatch holds the loop up; clients send some hundreds.
constexpr int kMaxCommands = 20'000;
// Who refuses requests has too many of them, and does best to take many at a time.
constexpr std::chrono::milliseconds kRefuseTogether(10);

template <class Reply, class Slot, class Response>
void Fill(Reply* reply, Slot slot, Response response) {
  *slot(reply) = std::move(response);
}

// On the wire, an unknown field is the same as the message that has its number.
template <class Reply, class Message>
void Fill(Reply* reply, int field, PairsResponse<Message> response) {
  *reply->GetReflection()->MutableUnknownFields(reply)->AddLengthDelimited(field) =
      std::move(response).Serialize();
}

}  // namespace

void RunCoprocessor(const BatchDependencies& deps, const coprocessor::Request& request,
                    RequestTrace* trace, Callback<coprocessor::Response> done) {
  if (const StorageError error = deps.gate->CheckTxn("Coprocessor", request.context(), {})) {
    coprocessor::Response response;
    response.set_other_error(error.AbortText());
    return std::move(done)(std::move(response));
  }
  deps.coprocessor->Run(deps.gate->Header(request.context(), trace), request, std::move(done));
}

BatchStream::BatchStream(rpc::ServerStream stream, const BatchDependencies& deps)
    : deps_(deps),
      stream_(std::move(stream)),
      replies_(
          std::make_shared<BatchReplies>(rpc::TypedStream<BatchReplies::Message>(stream_), deps)) {}

void BatchStream::OnMessage(std::string_view bytes) {
  if (RefuseUnparsed(bytes)) return;
  message_.Clear();
  absl::Status status = rpc::ParseMessage(bytes, stream_.context().path(), &message_);
  if (status.ok()) {
    RefreshGate();
    status = DispatchMessage();
  } else {
    stream_.context().CountDecodeError();
  }
  if (!status.ok()) replies_->Fail(std::move(status));
}

bool BatchStream::RefuseUnparsed(std::string_view bytes) {
  if (replies_->AdmitMessage()) return false;
  std::optional<std::string> answer = RefuseBatch(bytes, kMaxCommands);
  if (!answer.has_value()) return false;
  deps_.observer->OnBusy();
  replies_->SendRefusal(*std::move(answer), kRefuseTogether);
  return true;
}

// The stamp is read first, so the next message notices a change that comes in between.
void BatchStream::RefreshGate() {
  const uint64_t stamp = deps_.tenants == nullptr ? 0 : deps_.tenants->stamp();
  if (std::exchange(gate_stamp_, stamp) == stamp) return;
  OpenGate(deps_.tenants, stream_.context(), &gate_);
}

absl::Status BatchStream::DispatchMessage() {
  // Ids without a request are ignored; a request without an id could not be answered.
  const int count = std::min(message_.requests_size(), message_.request_ids_size());
  if (count > kMaxCommands)
    return ResourceExhausted("{} commands in one message, limit: {}", count, kMaxCommands);
  deps_.observer->OnBatchRequest(static_cast<size_t>(count));
  replies_->BeginMessage(static_cast<size_t>(count));
  for (int i = 0; i < count; ++i)
    RETURN_IF_ERROR(Dispatch(message_.mutable_requests(i), message_.request_ids(i)));
  replies_->EndMessage();
  return absl::OkStatus();
}

void BatchStream::OnCaughtUp() {
  dispatch_began_.reset();
  replies_->EndMessages();
}

void BatchStream::OnHalfClose() { replies_->HalfClose(); }

void BatchStream::OnDrained() { replies_->OnDrained(); }

void BatchStream::OnClosed(const absl::Status&) { replies_->Abandon(); }

template <class Response, class Command, class Slot>
absl::Status BatchStream::Run(Method method, Command* command, uint64_t id, Slot slot) {
  RETURN_IF_ERROR(deps_.gate->CheckCluster(command->context()));
  struct Call {
    CallTrace trace;
    uint64_t id;
    std::shared_ptr<BatchReplies> replies;
  };
  const MonotonicTime now = deps_.clock->Now();
  if (!dispatch_began_) dispatch_began_ = now;
  auto call = std::make_unique<Call>(Call{CallTrace(method, now), id, replies_});
  CallTrace* trace = &call->trace;
  trace->Describe(*command);
  trace->stages.unread = &replies_->unread();
  trace->stages.may_read_inline = now - *dispatch_began_ < kInlineBudget;
  if constexpr (kMaySweep<Command>) {
    trace->stages.cancelled = std::bind_front(&BatchReplies::finished, replies_.get());
  }
  replies_->SetPatience(command->context().max_execution_duration_ms());
  RunGated<Response>(
      replies_->deps(), gate_, std::move(*command), trace,
      [call = std::move(call), slot](Response response) {
        Conclude(call->replies->deps(), call->trace, [&] { return call->replies->peer(); });
        const size_t bytes = response.ByteSizeLong();
        if (call->trace.payer != nullptr) ChargeTenant(call->trace, response, bytes);
        if (IsUndetermined(response)) return call->replies->Add(call->id, 0, [](Reply*) {});
        call->replies->Add(call->id, bytes,
                           [&](Reply* reply) { Fill(reply, slot, std::move(response)); });
      });
  return absl::OkStatus();
}

template <class Command, class Slot>
absl::Status BatchStream::Refuse(std::string_view name, const Command& command, uint64_t id,
                                 Slot slot) {
  if (absl::Status s = deps_.gate->CheckCluster(command.context()); !s.ok()) return s;
  deps_.observer->OnFailed(Method::kUnsupported);
  replies_->Add(id, 0, [&](Reply* reply) { SetKeyError(NotSupported(name), slot(reply)); });
  return absl::OkStatus();
}

void BatchStream::RunEmpty(const tikvpb::BatchCommandsEmptyRequest& command, uint64_t id) {
  auto answer = [replies = replies_, id, test_id = command.test_id()] {
    replies->Add(id, 0, [&](Reply* reply) { reply->mutable_empty()->set_test_id(test_id); });
  };
  if (command.delay_time() == 0 || (gate_ && gate_->caller().enforced())) return answer();
  constexpr uint64_t kMaxDelayMs = 60'000;
  const std::chrono::milliseconds delay(std::min(command.delay_time(), kMaxDelayMs));
  deps_.completions->PostAfter(delay, std::move(answer));
}

// One line per command: its name, and its field in the request and in the reply.
#define SERVED_COMMAND(Name, field)                                                      \
  case Request::k##Name:                                                                 \
    return Run<kvrpcpb::Name##Response>(Method::k##Name, request->mutable_##field(), id, \
                                        [](Reply* r) { return r->mutable_##field(); });
#define PAIRS_COMMAND(Name, field, Response)                              \
  case Request::k##Name:                                                  \
    return Run<Response>(Method::k##Name, request->mutable_##field(), id, \
                         int{Reply::k##Name##FieldNumber});
#define REFUSED_COMMAND(Name, field) \
  case Request::k##Name:             \
    return Refuse(#Name, request->field(), id, [](Reply* r) { return r->mutable_##field(); });

absl::Status BatchStream::Dispatch(Request* request, uint64_t id) {
  switch (request->cmd_case()) {
    SERVED_COMMAND(RawGet, rawget)
    PAIRS_COMMAND(RawBatchGet, rawbatchget, RawPairsResponse)
    SERVED_COMMAND(RawPut, rawput)
    SERVED_COMMAND(RawBatchPut, rawbatchput)
    SERVED_COMMAND(RawDelete, rawdelete)
    SERVED_COMMAND(RawBatchDelete, rawbatchdelete)
    PAIRS_COMMAND(RawScan, rawscan, RawPairsResponse)
    SERVED_COMMAND(RawDeleteRange, rawdeleterange)
    PAIRS_COMMAND(RawBatchScan, rawbatchscan, RawPairsResponse)
    SERVED_COMMAND(RawCoprocessor, rawcoprocessor)
    SERVED_COMMAND(Get, get)
    PAIRS_COMMAND(Scan, scan, ScanPairsResponse)
    SERVED_COMMAND(Prewrite, prewrite)
    SERVED_COMMAND(Commit, commit)
    SERVED_COMMAND(Cleanup, cleanup)
    SERVED_COMMAND(BatchGet, batchget)
    SERVED_COMMAND(BatchRollback, batchrollback)
    SERVED_COMMAND(ScanLock, scanlock)
    SERVED_COMMAND(ResolveLock, resolvelock)
    REFUSED_COMMAND(GC, gc)
    SERVED_COMMAND(DeleteRange, deleterange)
    SERVED_COMMAND(PessimisticLock, pessimisticlock)
    SERVED_COMMAND(PessimisticRollback, pessimisticrollback)
    SERVED_COMMAND(CheckTxnStatus, checktxnstatus)
    SERVED_COMMAND(TxnHeartBeat, txnheartbeat)
    SERVED_COMMAND(CheckSecondaryLocks, checksecondarylocks)
    SERVED_COMMAND(FlashbackToVersion, flashbacktoversion)
    SERVED_COMMAND(PrepareFlashbackToVersion, prepareflashbacktoversion)
    case Request::kCoprocessor:
      return Run<coprocessor::Response>(Method::kCoprocessor, request->mutable_coprocessor(), id,
                                        [](Reply* r) { return r->mutable_coprocessor(); });
      SERVED_COMMAND(Flush, flush)
      SERVED_COMMAND(BufferBatchGet, bufferbatchget)
    case Request::kBroadcastTxnStatus:  // Only acknowledged: see TikvService::RegisterTxn.
      RETURN_IF_ERROR(deps_.gate->CheckCluster(request->broadcasttxnstatus().context()));
      replies_->Add(id, 0, [](Reply* reply) { reply->mutable_broadcasttxnstatus(); });
      return absl::OkStatus();
    case Request::kImport:
      replies_->Add(id, 0, [](Reply* reply) {
        SetKeyError(NotSupported("Import"), reply->mutable_import());
      });
      return absl::OkStatus();
    case Request::kGetHealthFeedback:
      replies_->AddHealthFeedback(id);
      return absl::OkStatus();
    case Request::kEmpty:
      RunEmpty(request->empty(), id);
      return absl::OkStatus();
    case Request::CMD_NOT_SET:
      // A command of a newer client: an unset reply tells that it was not understood.
      replies_->Add(id, 0, [](Reply*) {});
      return absl::OkStatus();
  }
  return absl::OkStatus();
}

#undef SERVED_COMMAND
#undef PAIRS_COMMAND
#undef REFUSED_COMMAND

}  // namespace tikv::server
