#include "client/txn/runtime.h"

#include "lib/base/status.h"

namespace tikv::client {
namespace {

absl::Status CheckClientOptions(const TxnClientOptions& options) {
  RETURN_IF_ERROR(ClientThread::Check(options.pd_endpoints, TlsFilesOf(options)));
  for (const auto timeout : {options.connect_timeout, options.timeout, options.attempt_timeout}) {
    if (timeout.count() <= 0 || timeout > kMaxTimeout) {
      return InvalidArgument("a timeout must be between 1 ms and a year, not {} ms",
                             timeout.count());
    }
  }
  if (options.connections_per_store < 1 || options.connections_per_store > 64) {
    return InvalidArgument("connections_per_store must be between 1 and 64");
  }
  return CheckReplicaOptions(options.replicas);
}

}  // namespace

absl::StatusOr<std::shared_ptr<TxnRuntime>> TxnRuntime::Connect(const TxnClientOptions& options,
                                                                const TxnTuning& tuning) {
  ASSIGN_OR_RETURN(std::shared_ptr<TxnRuntime> runtime, Create(options, tuning));
  RETURN_IF_ERROR(runtime->Wait<absl::Status>(
      [driver = &runtime->driver()](auto done) { driver->Connect(std::move(done)); }));
  return runtime;
}

absl::StatusOr<std::shared_ptr<TxnRuntime>> TxnRuntime::Create(const TxnClientOptions& options,
                                                               const TxnTuning& tuning) {
  RETURN_IF_ERROR(CheckClientOptions(options));
  return std::shared_ptr<TxnRuntime>(new TxnRuntime(options, tuning), DeleteUnlessInherited());
}

TxnRuntime::TxnRuntime(const TxnClientOptions& options, const TxnTuning& tuning)
    : thread_(TlsFilesOf(options), options.connections_per_store),
      driver_(std::make_unique<TxnDriver>(
          options, tuning, thread_.pools(), &strand(), &clock(),
          Random(static_cast<uint64_t>(clock().Wall().nanos), "client"))) {}

TxnRuntime::~TxnRuntime() {
  if (driver_ != nullptr)
    Wait<absl::Status>(std::bind_front(&TxnRuntime::Drain, this)).IgnoreError();
  Stop();
}

void TxnRuntime::Drain(Callback<absl::Status> done) {
  const auto first = std::make_shared<Callback<absl::Status>>(std::move(done));
  const auto finish = [first](const absl::Status& status) {
    if (*first) std::exchange(*first, nullptr)(status);
  };
  strand().PostAfter(context()->timeout,
                     [finish] { finish(DeadlineExceeded("ended transactions still have locks")); });
  driver_->WhenIdle([finish] { finish(absl::OkStatus()); });
}

void TxnRuntime::Stop() {
  thread_.Stop([this] { driver_->Close(); });
  driver_.reset();
}

}  // namespace tikv::client
