#include "server/service/backup_service.h"

#include <atomic>

#include "lib/base/boundaries.h"
#include "lib/base/bytes.h"
#include "lib/base/status.h"
#include "lib/rpc/typed.h"
#include "protocol/backup.h"
#include "protocol/keyspace.h"
#include "server/backup/idle_cpu.h"
#include "server/codec/timestamp.h"
#include "server/service/bulk_metrics.h"

namespace tikv::server {
namespace {

constexpr int kMaxBackupStreams = 32;
constexpr size_t kMaxBackupRequestBytes = 4 << 20, kMaxDownloadRequestBytes = 64 << 10;
constexpr size_t kMaxUnreadBytes = 1 << 20;

struct BackupServiceState : BackupServiceDependencies {
  explicit BackupServiceState(BackupServiceDependencies deps)
      : BackupServiceDependencies(std::move(deps)) {}

  CancelCheck CancelCheckOf(const rpc::CallContext& call) const {
    return [this, call] { return call.cancelled() || stopping(); };
  }

  // On the idle pool.
  void CheckIdleCpu() {
    if (jobs.clock->Now() < next_idle_check.load()) return;
    if (!has_idle_cpu()) compete_until = jobs.clock->Now() + std::chrono::seconds(30);
    next_idle_check = jobs.clock->Now() + std::chrono::seconds(1);
  }
  bool MustCompete() const { return jobs.clock->Now() < compete_until.load(); }

  std::atomic<MonotonicTime> next_idle_check;
  std::atomic<MonotonicTime> compete_until;
  std::atomic<int> streams{0};
  const BackupMetrics backup_metrics{metrics};
  const ImportMetrics import_metrics{metrics};
};
using BackupState = std::shared_ptr<BackupServiceState>;
using BackupOut = rpc::TypedStream<backup::BackupResponse>;

// Each task backs up one part and then queues again, so that concurrent backups take turns.  The
// stream ends with the last task.
class BackupStream {
 public:
  BackupStream(BackupState state, BackupOut out, std::unique_ptr<BackupJob> job, bool gives_way)
      : state_(std::move(state)),
        out_(std::move(out)),
        job_(std::move(job)),
        gives_way_(gives_way) {
    ++state_->streams;
  }
  BackupStream(const BackupStream&) = delete;
  BackupStream& operator=(const BackupStream&) = delete;
  ~BackupStream() {
    --state_->streams;
    out_.Finish(absl::OkStatus());
  }

  static void Continue(const std::shared_ptr<BackupStream>& self) {
    const bool idle = self->gives_way_ && !self->state_->MustCompete();
    (idle ? self->state_->idle_pool : self->state_->backup_pool)->Post([self, idle] {
      if (idle ? self->StepIfIdle() : self->Step()) Continue(self);
    });
  }

 private:
  // Requests go first, unless the backup would then never end.
  bool StepIfIdle() {
    UseIdleCpuOnly();
    state_->CheckIdleCpu();
    return state_->MustCompete() || Step();
  }

  bool Step() {
    if (out_.pending_bytes() > kMaxUnreadBytes)
      return SleepUnless(state_->CancelCheckOf(out_.context()), kCancelCheckInterval).ok();
    const MonotonicTime begin = state_->jobs.clock->Now();
    const std::optional<backup::BackupResponse> response = failed_ ? std::nullopt : job_->Next();
    if (!response) return false;
    state_->backup_metrics.OnPart(*response, state_->jobs.clock->Now() - begin);
    // What fails one part, such as a full disk, would fail the others too.
    if (!response->error().msg().empty() && !failed_.exchange(true)) {
      LOG_WARN(state_->log, "a backup failed", {"error", response->error().msg()});
    }
    return out_.Send(*response);
  }

  const BackupState state_;
  const BackupOut out_;
  const std::unique_ptr<BackupJob> job_;
  const bool gives_way_;
  std::atomic<bool> failed_{false};
};

class BackupHandler final : public rpc::TypedStreamHandler<backup::BackupRequest> {
 public:
  BackupHandler(BackupState state, BackupOut out)
      : state_(std::move(state)), out_(std::move(out)) {}

  void OnMessage(const backup::BackupRequest& request) override {
    if (std::exchange(started_, true)) return;
    if (state_->streams >= kMaxBackupStreams)
      return out_.Finish(ResourceExhausted("too many backups are running"));
    backup::BackupResponse refusal;
    if (request.cluster_id() != 0 && request.cluster_id() != state_->cluster.value) {
      refusal.mutable_error()->set_msg("the store belongs to another cluster");
      refusal.mutable_error()->mutable_cluster_id_error()->set_current(state_->cluster.value);
      refusal.mutable_error()->mutable_cluster_id_error()->set_request(request.cluster_id());
    } else if (const absl::Status s = Start(request); !s.ok()) {
      SetBackupError(s, refusal.mutable_error());
    } else {
      return;
    }
    state_->backup_metrics.OnRefused();
    out_.Send(refusal);
    out_.Finish(absl::OkStatus());
  }
  void OnHalfClose() override {
    if (!started_) out_.Finish(InvalidArgument("the stream ended without a request"));
  }
  void OnClosed(const absl::Status&) override {}

 private:
  absl::Status Start(const backup::BackupRequest& request) {
    const rpc::CallContext call = out_.context();
    const auto refusal = call.Find(protocol::kRefuseRawKeysHeader);
    const auto skip = call.Find(protocol::kSkipTxnValuesHeader);
    const BackupFlags options{
        .all_versions = call.Find(protocol::kAllVersionsHeader).has_value(),
        .refuse_raw_keys = refusal.has_value(),
        .allow_default_family = refusal == protocol::kOtherFamilies,
        .skip_txn_values = skip.has_value(),
        .find_lookalikes = skip == protocol::kFindLookalikes,
        .expiry_horizon = LeadingNumber(call.Find(protocol::kExpiryHorizonHeader).value_or(""))};
    ASSIGN_OR_RETURN(
        auto job, BackupJob::Create(&state_->jobs, request, options, state_->CancelCheckOf(call)));
    const auto stream =
        std::make_shared<BackupStream>(state_, out_, std::move(job), request.rate_limit() != 0);
    for (size_t i = state_->backup_threads(); i > 0; --i) BackupStream::Continue(stream);
    return absl::OkStatus();
  }

  const BackupState state_;
  const BackupOut out_;
  bool started_ = false;
};

// BR sends is_raw_kv with the files of transactions too.  Their long values come with a write file.
StorageError AdmitDownload(const RequestGate& gate, const import_sstpb::DownloadRequest& request,
                           std::string_view first_key) {
  if (!request.is_raw_kv() || request.sst().cf_name() == "write") {
    return gate.AdmitKind(protocol::kTxnKeys);
  }
  const bool raw = gate.storage_version() == ApiVersion::kV2
                       ? first_key.starts_with(protocol::kRawKeyMode)
                       : !IsEncodedKey(first_key, kTimestampBytes);
  return raw ? gate.AdmitKind(protocol::kRawKeys) : StorageError();
}

void ServeDownload(const BackupState& state, const import_sstpb::DownloadRequest& request,
                   const rpc::CallContext& call,
                   rpc::Responder<import_sstpb::DownloadResponse> responder) {
  if (absl::Status s = state->gate->CheckCluster(request.context()); !s.ok())
    return responder.Fail(s);
  const std::optional<std::string> sha256 = Unhex(call.Find(protocol::kSha256Header).value_or(""));
  if (!sha256) return responder.Fail(InvalidArgument("{} must be in hex", protocol::kSha256Header));
  const bool newest_only = call.Find(protocol::kNewestVersionsHeader).has_value();
  const auto reply = std::make_shared<decltype(responder)>(std::move(responder));
  const MonotonicTime arrived = state->jobs.clock->Now();
  const bool posted = state->download_pool->TryPost([=] {
    const MonotonicTime begin = state->jobs.clock->Now();
    auto staged =
        state->downloader->Download(request, *sha256, newest_only, state->CancelCheckOf(call));
    if (staged.ok() && !staged->is_empty()) {
      const StorageError refused = AdmitDownload(*state->gate, request, staged->range().start());
      if (refused) staged = FailedPrecondition("{}", refused.text());
    }
    import_sstpb::DownloadResponse response = staged.value_or(import_sstpb::DownloadResponse());
    if (staged.ok()) {
      state->import_metrics.OnDownloaded(response.length(), begin - arrived,
                                         state->jobs.clock->Now() - begin);
    } else {
      state->import_metrics.OnError("download", absl::StatusCodeToString(staged.status().code()));
      SetBackupError(staged.status(), response.mutable_error());
    }
    reply->Reply(response);
  });
  if (!posted) reply->Fail(ResourceExhausted("too many downloads are waiting"));
}

}  // namespace

void RegisterBackupService(rpc::Server* server, BackupServiceDependencies dependencies) {
  const auto state = std::make_shared<BackupServiceState>(std::move(dependencies));
  const std::string backup_path(protocol::kBackupPath);
  rpc::Stream<backup::BackupRequest, backup::BackupResponse>(
      *server, backup_path, [state](const BackupOut& out, const rpc::CallContext&) {
        return std::make_unique<BackupHandler>(state, out);
      });
  server->LimitMessages(backup_path, kMaxBackupRequestBytes);

  const std::string download_path = "/import_sstpb.ImportSST/Download";
  rpc::Unary<import_sstpb::DownloadRequest, import_sstpb::DownloadResponse>(
      *server, download_path, std::bind_front(ServeDownload, state));
  server->LimitMessages(download_path, kMaxDownloadRequestBytes);
  rpc::Unary<import_sstpb::SetDownloadSpeedLimitRequest,
             import_sstpb::SetDownloadSpeedLimitResponse>(
      *server, "/import_sstpb.ImportSST/SetDownloadSpeedLimit",
      [state](const auto& request, const rpc::CallContext&, auto responder) {
        const absl::Status s = state->downloader->SetSpeedLimit(request);
        s.ok() ? responder.Reply({}) : responder.Fail(s);
      });
}

}  // namespace tikv::server
