#include "server/service/import_service.h"

#include <atomic>
#include <chrono>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "lib/base/await.h"
#include "lib/base/status.h"
#include "lib/rpc/typed.h"
#include "proto/import_sstpb_service.pb.h"
#include "server/importer/duplicate_scanner.h"
#include "server/importer/importer.h"
#include "server/service/restore_fence.h"
#include "server/service/write_versions.h"

namespace tikv::server {
namespace {

namespace sst = import_sstpb;

using ImportDeps = std::shared_ptr<const ImportServiceDependencies>;

constexpr size_t kMaxImportControlBytes = 1 << 20;

std::string ImportPath(std::string_view method) {
  return fmt::format("/import_sstpb.ImportSST/{}", method);
}

absl::Status ImportRefusal(const StorageError& error) {
  return error ? InvalidArgument("{}", error.AbortText()) : absl::OkStatus();
}

// ---- Write and RawWrite ----

// Checks and stages the messages of one stream.  Blocks on the disk.  Not thread-safe.
class ImportUpload {
 public:
  ImportUpload(ImportDeps deps, bool raw) : deps_(std::move(deps)), raw_(raw) {}

  absl::Status Add(std::string_view message) {
    // TiDB gives up on this code and word instead of retrying.
    if (deps_->disk_full()) return Unknown("DiskSpaceNotEnough: the store's disk is almost full");
    if (!raw_ && writer_ != nullptr) RETURN_IF_ERROR(CheckEpochIfDue(message.size()));
    return raw_ ? AddMessage<sst::RawWriteRequest>(message)
                : AddMessage<sst::WriteRequest>(message);
  }

  // The two calls' responses have the same fields.
  absl::StatusOr<sst::WriteResponse> Finish() {
    if (writer_ == nullptr) return InvalidArgument("the stream ended without a meta");
    ASSIGN_OR_RETURN(std::optional<sst::SSTMeta> meta, writer_->Finish());
    sst::WriteResponse response;
    if (meta.has_value()) *response.add_metas() = *std::move(meta);
    return response;
  }

 private:
  std::string_view method() const { return raw_ ? "RawWrite" : "Write"; }

  template <class Request>
  absl::Status AddMessage(std::string_view message) {
    Request request;
    RETURN_IF_ERROR(rpc::ParseMessage(message, method(), &request));
    RETURN_IF_ERROR(deps_->gate->CheckCluster(request.context()));
    txn_source_ |= request.context().txn_source();
    if (writer_ == nullptr && request.has_meta()) return Begin(request.meta());
    if (writer_ == nullptr || !request.has_batch()) {
      return InvalidArgument("a {} stream must be one meta followed by batches", method());
    }
    RETURN_IF_ERROR(AddBatch(request.batch()));
    size_t bytes = 0;
    for (const sst::Pair& pair : request.batch().pairs())
      bytes += pair.key().size() + pair.value().size();
    deps_->metrics.OnWritten(raw_ ? "raw" : "txn", request.batch().pairs_size(), bytes);
    return absl::OkStatus();
  }

  // After a split the file cannot be ingested, so the rest of it need not be sent.  TiDB then looks
  // its regions up again.  Raw clients expect to hear of a split only when they ingest.
  absl::Status CheckEpochIfDue(size_t bytes) {
    constexpr size_t kBytesPerCheck = 4 << 20;
    if ((unchecked_bytes_ += bytes) < kBytesPerCheck) return absl::OkStatus();
    unchecked_bytes_ = 0;
    const auto replica = Await<absl::StatusOr<RegionDetails>>(
        [this](auto done) { deps_->regions->DescribeRegion(region_, std::move(done)); });
    if (!replica.ok()) return absl::OkStatus();  // It may be about to be created.
    const uint64_t version = replica->region_local_state.region().region_epoch().version();
    if (version <= version_) return absl::OkStatus();
    return Unknown("RequestTooOld: region {} has version {}, but the file is written for {}",
                   region_.value, version, version_);
  }

  absl::Status Begin(const sst::SSTMeta& meta) {
    region_ = RegionId(meta.region_id());
    version_ = meta.region_epoch().version();
    api_.set_api_version(meta.api_version());
    RETURN_IF_ERROR(ImportRefusal(raw_ ? deps_->gate->CheckRaw(method(), api_)
                                       : deps_->gate->CheckTxn(method(), api_, {})));
    RETURN_IF_ERROR(
        ImportRefusal(deps_->gate->AdmitKind(raw_ ? protocol::kRawKeys : protocol::kTxnKeys)));
    ASSIGN_OR_RETURN(writer_, deps_->importer->NewWriter(meta));
    return absl::OkStatus();
  }

  absl::Status AddBatch(const sst::WriteBatch& batch) {
    for (const sst::Pair& pair : batch.pairs()) {
      const std::string_view key = pair.key();
      RETURN_IF_ERROR(ImportRefusal(deps_->gate->CheckTxn(method(), api_, {&key, 1})));
    }
    return writer_->Add(batch, txn_source_);
  }

  absl::Status AddBatch(const sst::RawWriteBatch& batch) {
    for (const sst::Pair& pair : batch.pairs()) {
      RETURN_IF_ERROR(ImportRefusal(deps_->gate->CheckRawKey(method(), pair.key())));
      RETURN_IF_ERROR(ImportRefusal(deps_->gate->AdmitRawKey(pair.key())));
    }
    return writer_->Add(batch, deps_->clock->Wall());
  }

  const ImportDeps deps_;
  const bool raw_;
  kvrpcpb::Context api_;  // Holds only the meta's API version.
  std::unique_ptr<ImportWriter> writer_;
  RegionId region_;
  uint64_t version_ = 0;
  uint64_t txn_source_ = 0;
  size_t unchecked_bytes_ = 0;
};

// Hands the messages of a stream from the event loop to the pool, in order, and pauses the client
// while too many are waiting.  Thread-safe.
class ImportUploadQueue : public std::enable_shared_from_this<ImportUploadQueue> {
 public:
  enum class State { kOpen, kComplete, kAborted };

  ImportUploadQueue(const ImportDeps& deps, bool raw, rpc::ServerStream stream)
      : pool_(deps->pool), stream_(std::move(stream)), upload_(std::in_place, deps, raw) {}

  void Push(std::string_view message) {
    const std::lock_guard lock(mutex_);
    if (state_ != State::kOpen) return;
    messages_.emplace_back(message);
    queued_bytes_ += sizeof(std::string) + message.size();
    if (queued_bytes_ >= kPauseBytes) stream_.Pause();
    Schedule();
  }

  void End(State state) {
    const std::lock_guard lock(mutex_);
    if (state_ != State::kAborted) state_ = state;
    Schedule();
  }

 private:
  static constexpr size_t kPauseBytes = 256 << 10;

  // REQUIRES: mutex_ is held.
  void Schedule() {
    if (!std::exchange(scheduled_, true)) pool_->Post([self = shared_from_this()] { self->Run(); });
  }

  void Run() {
    std::vector<std::string> messages;
    State state = State::kOpen;
    {
      const std::lock_guard lock(mutex_);
      messages.swap(messages_);
      state = state_;
      if (std::exchange(queued_bytes_, 0) >= kPauseBytes) stream_.Resume();
    }
    if (state == State::kAborted) return upload_.reset();
    for (const std::string& message : messages) {
      if (absl::Status status = upload_->Add(message); !status.ok()) return Reply(status);
    }
    if (state == State::kComplete) return Reply(upload_->Finish());
    const std::lock_guard lock(mutex_);
    scheduled_ = false;
    if (!messages_.empty() || state_ != State::kOpen) Schedule();
  }

  // `scheduled_` stays true, so Run is never called again.
  void Reply(const absl::StatusOr<sst::WriteResponse>& response) {
    upload_.reset();
    End(State::kAborted);
    if (response.ok()) stream_.SendFramed(rpc::SerializeFramed(*response));
    stream_.Finish(response.status());
  }

  TaskRunner* const pool_;
  const rpc::ServerStream stream_;
  std::optional<ImportUpload> upload_;  // Used by Run only.

  std::mutex mutex_;  // Guards the fields below.
  std::vector<std::string> messages_;
  size_t queued_bytes_ = 0;
  State state_ = State::kOpen;
  bool scheduled_ = false;
};

class ImportWriteHandler : public rpc::StreamHandler {
 public:
  ImportWriteHandler(const ImportDeps& deps, bool raw, const rpc::ServerStream& stream)
      : deps_(deps),
        stream_(stream),
        queue_(std::make_shared<ImportUploadQueue>(deps, raw, stream)) {}

  void OnMessage(std::string_view message) override {
    if (!deps_->admission->AdmitAllocation(deps_->clock->Now())) return queue_->Push(message);
    queue_->End(ImportUploadQueue::State::kAborted);
    stream_.Finish(ResourceExhausted("the store is near its memory limit"));
  }
  void OnHalfClose() override { queue_->End(ImportUploadQueue::State::kComplete); }
  void OnClosed(const absl::Status&) override { queue_->End(ImportUploadQueue::State::kAborted); }

 private:
  const ImportDeps deps_;
  const rpc::ServerStream stream_;
  const std::shared_ptr<ImportUploadQueue> queue_;
};

// ---- DuplicateDetect ----

// Scans on the pool, one step at a time.  After a step that sent something, the next one waits
// until the client has taken it.
class DuplicateStream : public std::enable_shared_from_this<DuplicateStream> {
 public:
  DuplicateStream(ImportDeps deps, rpc::TypedStream<sst::DuplicateDetectResponse> out)
      : deps_(std::move(deps)), out_(std::move(out)) {}

  void Start(const sst::DuplicateDetectRequest& request) {
    if (absl::Status s = deps_->gate->CheckCluster(request.context()); !s.ok()) {
      return out_.Finish(std::move(s));
    }
    if (!request.end_key().empty() && request.start_key() > request.end_key()) {
      return out_.Finish(InvalidArgument("start_key is greater than end_key"));
    }
    deps_->engine->AsyncRead(deps_->gate->Header(request.context()),
                             [self = shared_from_this(), request](ReadResult read) {
                               self->OnSnapshot(request, std::move(read));
                             });
  }

  void OnDrained() {
    if (awaiting_client_.exchange(false)) PostStep();
  }

 private:
  void OnSnapshot(const sst::DuplicateDetectRequest& request, ReadResult read) {
    if (read.error) return Refuse(std::move(read.error));
    const bool posted = deps_->pool->TryPost(
        [self = shared_from_this(), request, view = std::move(read.view)]() mutable {
          self->scanner_.emplace(std::move(view), request);
          self->Step();
        });
    if (!posted) Refuse(RegionError::ServerIsBusy("the importer is busy"));
  }

  void Refuse(RegionError error) {
    sst::DuplicateDetectResponse response;
    response.set_allocated_region_error(error.Release());
    out_.Send(response);
    out_.Finish(absl::OkStatus());
  }

  void PostStep() {
    deps_->pool->Post([self = shared_from_this()] { self->Step(); });
  }

  void Step() {
    if (out_.context().cancelled()) return;
    if (deps_->admission->AdmitAllocation(deps_->clock->Now())) {
      return Refuse(RegionError::ServerIsBusy("the store is near its memory limit"));
    }
    sst::DuplicateDetectResponse response;
    const absl::Status status = scanner_->Scan(&response);
    if (!status.ok()) response.mutable_key_error()->set_message(std::string(Message(status)));
    if (!status.ok() || scanner_->done()) {
      if (!status.ok() || !response.pairs().empty()) out_.Send(response);
      return out_.Finish(absl::OkStatus());
    }
    if (response.pairs().empty()) return PostStep();
    awaiting_client_ = true;
    out_.Send(response);
  }

  const ImportDeps deps_;
  const rpc::TypedStream<sst::DuplicateDetectResponse> out_;
  std::optional<DuplicateScanner> scanner_;
  std::atomic<bool> awaiting_client_{false};
};

class DuplicateDetectHandler : public rpc::TypedStreamHandler<sst::DuplicateDetectRequest> {
 public:
  DuplicateDetectHandler(const ImportDeps& deps,
                         const rpc::TypedStream<sst::DuplicateDetectResponse>& out)
      : out_(out), stream_(std::make_shared<DuplicateStream>(deps, out)) {}

  void OnMessage(const sst::DuplicateDetectRequest& request) override {
    if (!std::exchange(started_, true)) stream_->Start(request);
  }
  void OnHalfClose() override {
    if (!started_) out_.Finish(InvalidArgument("the stream ended without a request"));
  }
  void OnDrained() override { stream_->OnDrained(); }

 private:
  const rpc::TypedStream<sst::DuplicateDetectResponse> out_;
  const std::shared_ptr<DuplicateStream> stream_;
  bool started_ = false;
};

// ---- unary calls ----

// Handler: void(const Request&, rpc::Responder<Response>).
template <class Request, class Response, class Handler>
void AddImportCall(rpc::Server* server, std::string_view method, Handler handler) {
  rpc::Unary<Request, Response>(
      *server, ImportPath(method),
      [handler](const Request& request, const rpc::CallContext&, rpc::Responder<Response> reply) {
        handler(request, std::move(reply));
      });
  server->LimitMessages(ImportPath(method), kMaxImportControlBytes);
}

void ServeIngest(const ImportDeps& deps, const kvrpcpb::Context& context,
                 std::vector<sst::SSTMeta> files, rpc::Responder<sst::IngestResponse> responder) {
  if (absl::Status s = deps->gate->CheckCluster(context); !s.ok()) return responder.Fail(s);
  const absl::StatusOr<uint64_t> fence = RestoreFenceOf(responder.context());
  if (!fence.ok()) return responder.Fail(fence.status());
  RequestHeader header = deps->gate->Header(context);
  header.flashback_ts = *fence;
  const auto cancelled = [call = responder.context()] { return call.cancelled(); };
  auto reply = [deps, begin = deps->clock->Now(),
                responder = std::move(responder)](RegionError error) mutable {
    error ? deps->metrics.OnError("ingest", "region_error")
          : deps->metrics.OnIngested(deps->clock->Now() - begin);
    sst::IngestResponse response;
    response.set_allocated_error(error.Release());
    responder.Reply(response);
  };
  deps->importer->Ingest(header, std::move(files), cancelled, std::move(reply));
}

void ServeClearFiles(const ImportDeps& deps, const std::string& prefix,
                     rpc::Responder<sst::ClearResponse> responder) {
  if (prefix.empty()) return responder.Fail(InvalidArgument("the prefix is empty"));
  auto shared = std::make_shared<rpc::Responder<sst::ClearResponse>>(std::move(responder));
  const bool posted = deps->pool->TryPost([deps, prefix, shared] {
    deps->importer->ClearFiles(prefix);
    shared->Reply({});
  });
  if (!posted) shared->Fail(ResourceExhausted("the importer is busy"));
}

absl::StatusOr<sst::SuspendImportRPCResponse> ServeSuspend(
    Importer* importer, const sst::SuspendImportRPCRequest& request) {
  constexpr uint64_t kMaxSeconds = 6 * 3600;
  const uint64_t seconds = request.should_suspend_imports() ? request.duration_in_secs() : 0;
  if (seconds > kMaxSeconds) {
    return InvalidArgument("cannot suspend imports for {} seconds; the limit is {}", seconds,
                           kMaxSeconds);
  }
  sst::SuspendImportRPCResponse response;
  response.set_already_suspended(importer->Suspend(std::chrono::seconds(seconds)));
  return response;
}

void AddImportDataCalls(rpc::Server* server, const ImportDeps& deps) {
  for (const bool raw : {false, true}) {
    const std::string path = ImportPath(raw ? "RawWrite" : "Write");
    server->RegisterStream(path, [deps, raw](rpc::ServerStream stream, const rpc::CallContext&) {
      return std::make_unique<ImportWriteHandler>(deps, raw, stream);
    });
    server->LimitMessages(path, deps->max_batch_bytes);
  }
  AddImportCall<sst::IngestRequest, sst::IngestResponse>(
      server, "Ingest", [deps](const auto& request, auto responder) {
        ServeIngest(deps, request.context(), {request.sst()}, std::move(responder));
      });
  AddImportCall<sst::MultiIngestRequest, sst::IngestResponse>(
      server, "MultiIngest", [deps](const auto& request, auto responder) {
        ServeIngest(deps, request.context(), {request.ssts().begin(), request.ssts().end()},
                    std::move(responder));
      });
  AddImportCall<sst::ClearRequest, sst::ClearResponse>(
      server, "ClearFiles", [deps](const auto& request, auto responder) {
        ServeClearFiles(deps, request.prefix(), std::move(responder));
      });
  rpc::Stream<sst::DuplicateDetectRequest, sst::DuplicateDetectResponse>(
      *server, ImportPath("DuplicateDetect"), [deps](const auto& out, const rpc::CallContext&) {
        return std::make_unique<DuplicateDetectHandler>(deps, out);
      });
  server->LimitMessages(ImportPath("DuplicateDetect"), kMaxImportControlBytes);
}

void AddImportControlCalls(rpc::Server* server, Importer* importer) {
  AddImportCall<sst::SwitchModeRequest, sst::SwitchModeResponse>(
      server, "SwitchMode", [importer](const auto& request, auto responder) {
        if (!sst::SwitchMode_IsValid(request.mode())) {
          return responder.Fail(InvalidArgument("unknown mode"));
        }
        importer->SetImportMode(request.mode() == sst::Import);
        responder.Reply({});
      });
  AddImportCall<sst::GetModeRequest, sst::GetModeResponse>(
      server, "GetMode", [importer](const auto&, auto responder) {
        sst::GetModeResponse response;
        response.set_mode(importer->import_mode() ? sst::Import : sst::Normal);
        responder.Reply(response);
      });
  AddImportCall<sst::SuspendImportRPCRequest, sst::SuspendImportRPCResponse>(
      server, "SuspendImportRPC", [importer](const auto& request, auto responder) {
        responder.Finish(ServeSuspend(importer, request));
      });
  // These ask compactions to keep a range clear for ingested table files.  That only saves later
  // compactions, and the engine has no such setting.
  const auto acknowledge = [](const auto& request, auto responder) {
    if (request.range().start() < request.range().end()) return responder.Reply({});
    responder.Fail(InvalidArgument("the range's start must be less than its end"));
  };
  AddImportCall<sst::AddPartitionRangeRequest, sst::AddPartitionRangeResponse>(
      server, "AddForcePartitionRange", acknowledge);
  AddImportCall<sst::RemovePartitionRangeRequest, sst::RemovePartitionRangeResponse>(
      server, "RemoveForcePartitionRange", acknowledge);
}

void AddUnsupportedImportCalls(rpc::Server* server) {
  for (const char* method :
       {"Upload", "BatchDownload", "BatchDownloadLatestMVCC", "Apply", "Compact"}) {
    server->RegisterRefusal(ImportPath(method),
                            Unimplemented("ImportSST.{} is not supported: this store imports data "
                                          "only through Download, Write or "
                                          "RawWrite, followed by Ingest or MultiIngest",
                                          method));
  }
}

}  // namespace

void RegisterImportService(rpc::Server* server, ImportServiceDependencies dependencies) {
  const auto deps = std::make_shared<const ImportServiceDependencies>(std::move(dependencies));
  AddImportDataCalls(server, deps);
  AddImportControlCalls(server, deps->importer);
  AddUnsupportedImportCalls(server);
  RegisterWriteVersions(server, deps->gate, deps->engine);
}

}  // namespace tikv::server
