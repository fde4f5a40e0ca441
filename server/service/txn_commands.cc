#include "server/service/txn_commands.h"

#include "protocol/backup.h"
#include "server/codec/keys.h"
#include "server/importer/range_change_log.h"

namespace tikv::server {
namespace {

using DeleteRangeDone = Callback<kvrpcpb::DeleteRangeResponse>;

RangeChangeLog::Outcome OutcomeOfDeletion(const kvrpcpb::DeleteRangeResponse& response) {
  if (response.region_error().has_stale_command()) return RangeChangeLog::Outcome::kUnknown;
  return response.has_region_error() || !response.error().empty()
             ? RangeChangeLog::Outcome::kUnchanged
             : RangeChangeLog::Outcome::kChanged;
}

DeleteRangeDone AfterReport(const RangeChangeLog* changes, RangeChangeLog::Entry entry,
                            DeleteRangeDone done) {
  return [changes, entry = std::move(entry),
          done = std::move(done)](kvrpcpb::DeleteRangeResponse response) mutable {
    changes->End(std::move(entry), OutcomeOfDeletion(response),
                 [response, done = std::move(done)](RegionError error) mutable {
                   if (error) response.set_allocated_region_error(error.Release());
                   std::move(done)(std::move(response));
                 });
  };
}

}  // namespace

StorageError TxnCommands::Check(std::string_view name, const kvrpcpb::Context& context,
                                const Plan& plan) const {
  // A fence is about its region, whatever kind of data that holds.
  if (plan.flashback && protocol::IsFenceToken(plan.flashback->start_ts)) return {};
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
  return error;
}

void TxnCommands::Start(std::string_view name, const kvrpcpb::Context& context, RequestTrace* trace,
                        std::unique_ptr<Command> command, bool passes_restore_fence) {
  if (StorageError error = Check(name, context, command->plan()))
    return command->Fail(std::move(error));
  RequestHeader header = gate_->Header(context, trace);
  header.passes_restore_fence = passes_restore_fence;
  storage_->Run(header, std::move(command));
}

// Clients take the rest of what they measure for the network's.
void TxnCommands::TellTime(const RequestTrace& trace, kvrpcpb::ExecDetailsV2* details) const {
  const Duration took = clock_->Now() - trace.begin;
  details->mutable_time_detail_v2()->set_total_rpc_wall_time_ns(
      static_cast<uint64_t>(took.count()));
}

void TxnCommands::DeleteRange(const kvrpcpb::DeleteRangeRequest& request, RequestTrace* trace,
                              DeleteRangeDone done) {
  static constexpr std::string_view kName = "DeleteRangeRequest";
  const bool may_delete = !request.notify_only() &&
                          InRange(request.start_key(), "", request.end_key()) &&
                          !Check(kName, request.context(), PlanOf(request));
  if (!may_delete)
    return Start(kName, request.context(), trace, NewCommand(request, std::move(done)));
  auto run = [this, request, trace, done = std::move(done)](RegionError error,
                                                            RangeChangeLog::Entry entry) mutable {
    if (error) return NewCommand(request, std::move(done))->Fail(std::move(error));
    trace->deadline = std::min(trace->deadline, entry.deadline);
    Start(kName, request.context(), trace,
          NewCommand(request, AfterReport(changes_, std::move(entry), std::move(done))));
  };
  changes_->Begin({request.start_key(), request.end_key(), /*deletion=*/true}, std::move(run));
}

}  // namespace tikv::server
