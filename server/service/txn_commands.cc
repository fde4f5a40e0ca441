#include "server/service/txn_commands.h"

namespace tikv::server {

void TxnCommands::Start(std::string_view name, const kvrpcpb::Context& context, RequestTrace* trace,
                        std::unique_ptr<Command> command) {
  const Plan& plan = command->plan();
  // A collector of garbage without a keyspace resolves the locks of all keyspaces.
  const std::span<const std::string_view> keys = plan.keys;
  StorageError error =
      gate_->CheckTxn(name, context, plan.access == Access::kSettle ? keys.first(0) : keys);
  // Reads of any range find only what transactions wrote, and collectors of garbage ask for all.
  if (!error && plan.range && plan.access != Access::kRead) {
    error = gate_->CheckTxnRange(name, plan.range->lower, plan.range->upper);
  }
  if (!error && plan.flashback) {
    error = gate_->CheckTxnRange(name, plan.flashback->range.lower, plan.flashback->range.upper);
  }
  if (error) return command->Fail(std::move(error));
  storage_->Run(gate_->Header(context, trace), std::move(command));
}

// Clients take the rest of what they measure for the network's.
void TxnCommands::TellTime(const RequestTrace& trace, kvrpcpb::ExecDetailsV2* details) const {
  const Duration took = clock_->Now() - trace.begin;
  details->mutable_time_detail_v2()->set_total_rpc_wall_time_ns(
      static_cast<uint64_t>(took.count()));
}

Callback<kvrpcpb::DeleteRangeResponse> TxnCommands::AfterReport(
    Callback<kvrpcpb::DeleteRangeResponse> done) {
  return [this, done = std::move(done)](kvrpcpb::DeleteRangeResponse response) mutable {
    if (response.has_region_error() || !response.error().empty())
      return std::move(done)(std::move(response));
    report_change_([response, done = std::move(done)](RegionError error) mutable {
      response.set_allocated_region_error(error.Release());
      std::move(done)(std::move(response));
    });
  };
}

}  // namespace tikv::server
