#include "server/backup/backup_job.h"

#include <absl/strings/escaping.h>

#include <algorithm>

#include "lib/base/bytes.h"
#include "lib/base/status.h"
#include "lib/env/posix/sleep.h"
#include "server/backup/raw_keys.h"
#include "server/codec/key_shapes.h"
#include "server/codec/keys.h"
#include "server/storage/txn/txn_storage.h"

namespace tikv::server {
namespace {

std::string ShownKey(const std::string& redaction, std::string_view key) {
  constexpr size_t kMaxBytes = 256;
  if (redaction == "true") return "?";
  const std::string text =
      fmt::format("\"{}\"{}", absl::CHexEscape(std::string(key.substr(0, kMaxBytes))),
                  key.size() > kMaxBytes ? "..." : "");
  return redaction == "marker" ? "‹" + text + "›" : text;
}

kvrpcpb::APIVersion WireVersion(ApiVersion api) {
  if (api == ApiVersion::kV1) return kvrpcpb::V1;
  return api == ApiVersion::kV2 ? kvrpcpb::V2 : kvrpcpb::V1TTL;
}

// Takes a snapshot as a transaction's scan does: later commits get higher timestamps, commits in
// flight are awaited, and it is refused if GC may have removed what it needs.
class TakeSnapshot final : public Command {
 public:
  using Done = Callback<absl::StatusOr<ReadResult>>;

  TakeSnapshot(std::string start, std::string end, const TxnBackupOptions& options, Done done)
      : start_(std::move(start)),
        end_(std::move(end)),
        plan_{.range = RequestBounds{start_, end_},
              .read_ts = options.until_ts,
              .sealed_ts = options.until_ts,
              .history_ts = options.after_ts != 0 ? options.after_ts : options.until_ts},
        done_(std::move(done)) {}

  const Plan& plan() const override { return plan_; }
  Refusal Run(Scope* scope) override {
    view_ = scope->reader.view();
    return {};
  }
  void Finish() override { std::move(done_)(ReadResult{{}, std::move(view_)}); }
  void Refuse(KeyError error) override {
    std::move(done_)(absl::FailedPreconditionError(error.abort()));
  }
  void Fail(StorageError error) override {
    if (!error.is_region()) return Refuse(Abort(error.name(), error.text()));
    std::move(done_)(ReadResult{std::move(error.region()), {}});
  }

 private:
  const std::string start_;
  const std::string end_;
  const Plan plan_;
  RegionView view_;
  Done done_;
};

}  // namespace

BackupJob::BackupJob(const BackupDependencies* deps, backup::BackupRequest request,
                     BackupFlags flags)
    : deps_(*deps),
      request_(std::move(request)),
      flags_(flags),
      limiter_(deps->clock, request_.rate_limit()) {}

absl::StatusOr<std::unique_ptr<BackupJob>> BackupJob::Create(const BackupDependencies* deps,
                                                             backup::BackupRequest request,
                                                             BackupFlags flags,
                                                             CancelCheck cancelled) {
  std::unique_ptr<BackupJob> job(new BackupJob(deps, std::move(request), flags));
  const backup::BackupRequest& asked = job->request_;
  RETURN_IF_ERROR(job->Configure());
  for (const kvrpcpb::KeyRange& range : asked.sub_ranges())
    RETURN_IF_ERROR(job->AddSpan(range.start_key(), range.end_key()));
  if (asked.sub_ranges().empty()) RETURN_IF_ERROR(job->AddSpan(asked.start_key(), asked.end_key()));
  if (!asked.storage_backend().has_noop()) {
    ASSIGN_OR_RETURN(job->store_, deps->storage->Open(asked.storage_backend(), cancelled));
  }
  job->output_ = {&asked,      job->store_.get(),     &job->limiter_, std::move(cancelled),
                  deps->clock, deps->max_file_bytes()};
  return job;
}

absl::Status BackupJob::Configure() {
  if (request_.replica_read() || request_.mode() != backup::SCAN ||
      !request_.sorted_sub_ranges_groups().empty()) {
    return Unimplemented(
        "backups from followers, of engine files, or by groups of ranges are not supported");
  }
  if (!backup::CompressionType_IsValid(request_.compression_type()))
    return InvalidArgument("unknown compression type");
  RETURN_IF_ERROR(
      FileCipher(request_.cipher_info(), std::string(encryption::kIvBytes, '\0')).status());
  raw_.stored = raw_.wanted = deps_.api;
  if (request_.is_raw_kv()) {
    const std::optional<engine::Cf> cf =
        engine::CfByName(request_.cf().empty() ? "default" : request_.cf());
    const bool restorable =
        cf == engine::Cf::kDefault || (cf == engine::Cf::kWrite && deps_.api != ApiVersion::kV2);
    const bool counts = request_.storage_backend().has_noop() &&
                        (cf == engine::Cf::kWrite || cf == engine::Cf::kLock);
    if (!restorable && !counts) {
      return InvalidArgument("raw backups of this column family are not supported");
    }
    raw_.cf = *cf;
    raw_.skip_txn_values =
        flags_.skip_txn_values && cf == engine::Cf::kDefault && deps_.api == ApiVersion::kV1;
    raw_.seen = deps_.key_kinds;
    flags_.refuse_raw_keys = false;
    raw_.now_seconds = flags_.expiry_horizon != 0
                           ? flags_.expiry_horizon
                           : static_cast<uint64_t>(deps_.clock->Wall().seconds());
    // V1 is also what a client sends that knows of no versions.
    if (request_.dst_api_version() == kvrpcpb::V2) raw_.wanted = ApiVersion::kV2;
    if (request_.dst_api_version() == kvrpcpb::V1 ||
        request_.dst_api_version() == WireVersion(raw_.wanted))
      return absl::OkStatus();
    return InvalidArgument("raw data can only be converted to API V2");
  }
  if (deps_.api == ApiVersion::kV1Ttl)
    return InvalidArgument("a store with storage.enable-ttl under API V1 holds raw data only");
  txn_.after_ts = request_.start_version();
  txn_.until_ts = request_.end_version();
  txn_.all_versions = flags_.all_versions && txn_.after_ts != 0;
  flags_.refuse_raw_keys &= deps_.api == ApiVersion::kV1;
  if (txn_.after_ts < txn_.until_ts && txn_.until_ts != kMaxTimestamp) return absl::OkStatus();
  return InvalidArgument("end_version must be a timestamp above start_version");
}

absl::Status BackupJob::AddSpan(const std::string& start, const std::string& end) {
  if (!InRange(start, "", end)) return InvalidArgument("a range's start must be less than its end");
  spans_.push_back(encodes_keys() ? KeySpan::OfPlain(start, end) : KeySpan{start, end});
  return absl::OkStatus();
}

std::string BackupJob::UserKey(std::string_view bound) const {
  return encodes_keys() ? PlainBound(bound) : std::string(bound);
}

absl::Status BackupJob::CheckNoRawKeys(const RegionView& view, const KeySpan& span) const {
  if (!flags_.refuse_raw_keys) return absl::OkStatus();
  // A client that asks again for a region with a raw start can only name the plain key after it.
  const bool from_start = PlainBound(view.region().start) == PlainBound(span.lower);
  const KeySpan searched{from_start ? "" : span.lower, span.upper};
  for (const engine::Cf cf : {engine::Cf::kDefault, engine::Cf::kWrite, engine::Cf::kLock}) {
    if (cf == engine::Cf::kDefault && flags_.allow_default_family) continue;
    ASSIGN_OR_RETURN(const std::optional<std::string> key, FindRawKey(view, cf, searched));
    if (!key) continue;
    return FailedPrecondition(
        "region {} holds raw keys in column family {}, such as {}, which this backup would "
        "leave out.  Delete them, or choose one kind with --only (spec.backup.only on Kubernetes)",
        view.region().id.value, engine::CfName(cf), ShownKey(deps_.redaction, *key));
  }
  return absl::OkStatus();
}

// So that the backups of a mixed cluster do not read the long values of all transactions.
absl::StatusOr<bool> BackupJob::MayHaveRawKeys(const RegionView& view, const KeySpan& span) const {
  if (!raw_.skip_txn_values || flags_.find_lookalikes ||
      (deps_.key_kinds != nullptr && deps_.key_kinds->Has(protocol::kLookalikeKeys))) {
    return true;
  }
  ASSIGN_OR_RETURN(const auto key, FindRawKey(view, engine::Cf::kDefault, span));
  return key.has_value();
}

// Between two raw bounds there may be no room for an encoded key.  Such a span has no range that
// the client could ask for again, so only an error is worth an answer.
absl::Status BackupJob::CheckBetweenKeys(const RequestHeader& header, const KeySpan& span) const {
  if (!flags_.refuse_raw_keys) return absl::OkStatus();
  ASSIGN_OR_RETURN(const ReadResult read,
                   deps_.threads->AwaitUnless<ReadResult>(output_.cancelled, [&](auto done) {
                     deps_.engine->AsyncRead(header, std::move(done));
                   }));
  return read.error ? Unavailable("{}", read.error.message()) : CheckNoRawKeys(read.view, span);
}

std::optional<BackupJob::Part> BackupJob::TakePart() {
  const MutexLock lock(&mutex_);
  while (regions_left_.empty()) {
    if (begun_spans_ == spans_.size()) return std::nullopt;
    const KeySpan& span = spans_[begun_spans_++];
    regions_left_ = deps_.regions_in(span.lower, span.upper);
    std::ranges::reverse(regions_left_);
  }
  Part part{regions_left_.back(), spans_[begun_spans_ - 1]};
  regions_left_.pop_back();
  return part;
}

std::optional<backup::BackupResponse> BackupJob::Next() {
  while (!output_.cancelled()) {
    std::optional<Part> part = TakePart();
    if (!part) break;
    const auto details = deps_.threads->Await<absl::StatusOr<RegionDetails>>(
        [&](auto done) { deps_.regions->DescribeRegion(part->region, std::move(done)); });
    if (!details.ok() || !details->is_leader || !details->leader) continue;
    const metapb::Region& region = details->region_local_state.region();
    KeySpan& span = part->span;
    span.lower = std::max(span.lower, region.start_key());
    if (span.upper.empty() || !InRange(span.upper, "", region.end_key()))
      span.upper = region.end_key();
    if (!InRange(span.lower, "", span.upper)) continue;
    const MonotonicTime now = deps_.clock->Now();
    const RequestHeader header{.region = part->region,
                               .peer = PeerId(details->leader->id()),
                               .store = deps_.store,
                               .conf_ver = region.region_epoch().conf_ver(),
                               .version = region.region_epoch().version(),
                               .passes_restore_fence = true,
                               .deadline = now + std::chrono::seconds(5),
                               .begin = now};
    backup::BackupResponse response;
    response.set_api_version(WireVersion(raw_.wanted));
    response.set_start_key(UserKey(span.lower));
    response.set_end_key(UserKey(span.upper));
    const bool has_range = span.upper.empty() || response.start_key() < response.end_key();
    const absl::Status status =
        has_range ? BackUp(header, span, &response) : CheckBetweenKeys(header, span);
    if (!status.ok()) SetBackupError(status, response.mutable_error());
    if (has_range || !status.ok()) return response;
  }
  return std::nullopt;
}

absl::Status BackupJob::BackUp(const RequestHeader& header, const KeySpan& span,
                               backup::BackupResponse* response) {
  // Without a quorum, a commit in flight can hold the snapshot up indefinitely.
  ASSIGN_OR_RETURN(
      ReadResult read, deps_.threads->AwaitUnless<ReadResult>(output_.cancelled, [&](auto done) {
        if (request_.is_raw_kv()) return deps_.engine->AsyncRead(header, std::move(done));
        deps_.transactions->Run(
            header, std::make_unique<TakeSnapshot>(response->start_key(), response->end_key(), txn_,
                                                   std::move(done)));
      }));
  if (read.error) {
    response->mutable_error()->set_allocated_region_error(read.error.Release());
    return absl::OkStatus();
  }
  if (!request_.is_raw_kv()) {
    RETURN_IF_ERROR(CheckNoRawKeys(read.view, span));
    ASSIGN_OR_RETURN(Refusal locked,
                     FindBlockingLock(read.view, span, txn_.until_ts, request_.context(),
                                      deps_.transactions->pushed()));
    if (locked) {
      *response->mutable_error()->mutable_kv_error() = *std::move(locked);
      return absl::OkStatus();
    }
  }
  ASSIGN_OR_RETURN(const bool worth_a_scan, MayHaveRawKeys(read.view, span));
  return worth_a_scan ? WriteFiles(read.view, span, response) : absl::OkStatus();
}

absl::Status BackupJob::WriteFiles(const RegionView& view, const KeySpan& span,
                                   backup::BackupResponse* response) {
  const std::string prefix(raw_.stored == raw_.wanted ? "" : kDefaultRawPrefix);
  BackupFileWriter writer(
      &output_,
      fmt::format("{}/{}_{}", deps_.store.value, view.region().id.value, view.region().version),
      prefix + response->start_key());
  RETURN_IF_ERROR(request_.is_raw_kv() ? ScanRawData(view, span, raw_, &writer)
                                       : ScanTxnData(view, span, txn_, &writer));
  ASSIGN_OR_RETURN(auto files,
                   writer.Finish(response->end_key().empty() ? PrefixEnd(prefix)
                                                             : prefix + response->end_key()));
  for (backup::File& file : files) *response->add_files() = std::move(file);
  return absl::OkStatus();
}

}  // namespace tikv::server
