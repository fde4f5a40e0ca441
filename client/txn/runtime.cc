#include "client/txn/runtime.h"

#include "client/driver/grpc_stores.h"
#include "lib/base/status.h"
#include "lib/tls/source.h"

namespace tikv::client {
namespace {

absl::Status CheckClientOptions(const TxnClientOptions& options) {
  if (options.pd_endpoints.empty()) return InvalidArgument("no PD endpoint given");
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
  RETURN_IF_ERROR(CheckClientOptions(options));
  RETURN_IF_ERROR(tls::CheckFiles(TlsFilesOf(options), tls::Side::kClient));
  auto runtime = std::make_shared<TxnRuntime>(options, tuning);
  RETURN_IF_ERROR(runtime->Wait<absl::Status>(
      [driver = &runtime->driver_](auto done) { driver->Connect(std::move(done)); }));
  return runtime;
}

TxnRuntime::TxnRuntime(const TxnClientOptions& options, const TxnTuning& tuning)
    : strand_({.name = "client-txn"}, &clock_),
      pools_(OpenPools(options)),
      driver_(options, tuning, Borrow(pools_), &strand_, &clock_,
              Random(static_cast<uint64_t>(clock_.Wall().nanos), "client")) {}

TxnRuntime::~TxnRuntime() {
  Wait<bool>([this](Callback<bool> done) {
    const auto first = std::make_shared<Callback<bool>>(std::move(done));
    const auto finish = [first] {
      if (*first) std::exchange(*first, nullptr)(true);
    };
    strand_.PostAfter(context()->timeout, finish);
    driver_.WhenIdle(finish);
  });
  strand_.Stop();
  driver_.Close();
  pools_.clear();
}

}  // namespace tikv::client
