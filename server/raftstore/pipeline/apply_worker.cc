#include "server/raftstore/pipeline/apply_worker.h"

#include <utility>
#include <variant>

#include "lib/base/check.h"
#include "lib/base/probe.h"
#include "lib/base/status.h"
#include "server/port/write_command.h"
#include "server/raftstore/apply/entry_data.h"
#include "server/raftstore/pipeline/log_references.h"
#include "server/raftstore/pipeline/records.h"

namespace tikv::server {
namespace {

// What a child acknowledges is worth nothing if its region is lost: the parent may pass over the
// split with a snapshot, and nobody would create the child again.  A vote for a merge promises that
// this store has the source's keys, whose log then goes.
bool MustBeDurable(const ApplyEffect& effect) {
  return std::holds_alternative<RegionSplit>(effect) ||
         std::holds_alternative<MergeAdvanced>(effect) ||
         std::holds_alternative<RegionMerged>(effect);
}

bool HasTables(const eraftpb::Entry& entry) {
  return entry.entry_type() == eraftpb::EntryNormal &&
         KindOfEntry(entry.data()).value_or(EntryKind::kEmpty) == EntryKind::kIngest;
}

}  // namespace

void ApplyWorker::Apply(std::vector<ApplyTask> tasks, TaskRunner* reply_to,
                        Callback<std::vector<ApplyTask>> done) {
  CHECK(!tasks.empty());
  strand_->Post([this, reply_to, tasks = std::move(tasks), done = std::move(done),
                 submitted = context_.clock->Now()]() mutable {
    if (failed_) return;
    CHECK(batch_.empty());
    StoreMetrics& metrics = *context_.metrics;
    const MonotonicTime begin = context_.clock->Now();
    metrics.apply_wait.Observe(begin - submitted);
    bool durably = false;
    for (ApplyTask& task : tasks) {
      if (const absl::Status s = AddEntries(&task); !s.ok()) {
        return Fail(Annotate(s, fmt::format("apply of region {}", task.applier.region().id())));
      }
      durably |= MustBeDurable(task.effect);
    }
    if (!Write(&batch_, durably)) return;
    FinishEntries(&tasks);
    metrics.ObserveSince(begin, &metrics.apply_log);
    reply_to->Post([tasks = std::move(tasks), done = std::move(done)]() mutable {
      std::move(done)(std::move(tasks));
    });
  });
}

absl::Status ApplyWorker::AddEntries(ApplyTask* task) {
  CHECK(!task->entries.empty() && task->applied.empty());
  task->applied.reserve(task->entries.size());
  auto next = task->entries.begin();
  while (next != task->entries.end() && std::holds_alternative<std::monostate>(task->effect)) {
    // Tables reach the engine at once, and must not overtake the writes in the batch.
    if (!task->applied.empty() && HasTables(*next)) break;
    const engine::WriteBatch::Mark begin = batch_.Here();
    ASSIGN_OR_RETURN(ApplyOutcome outcome, task->applier.Apply(*next, &batch_));
    if (!outcome.commands.empty() || !outcome.tables.empty()) {
      const CommittedCommands& commands = commands_.emplace_back(
          CommittedCommands{RegionId(task->applier.region().id()), outcome.kind,
                            outcome.tables.empty() ? outcome.commands : outcome.tables});
      context_.observers->ForEach(
          [&](RegionObserver* observer) { observer->BeforeApply(commands); });
    }
    if (!outcome.tables.empty()) RETURN_IF_ERROR(Ingest(task->applier, outcome.tables));
    if (!outcome.commands.empty()) {
      if (auto logged =
              ReferToLog(*context_.log, task->applier.region().id(), *next, outcome.commands)) {
        logged->begin = begin;
        logged->end = batch_.Here();
        logged_.push_back(*std::move(logged));
      }
    }
    task->applied.push_back(
        {next->term(), next->index(), outcome.verdict, std::move(outcome.reason)});
    task->effect = std::move(outcome.effect);
    ++next;
  }
  task->applier.SaveState(&batch_, task->ahead_of_log);
  if (const auto* split = std::get_if<RegionSplit>(&task->effect)) AddChildren(*split, task);
  if (const auto* merged = std::get_if<RegionMerged>(&task->effect)) {
    // In the batch that extends the target, so that the keys have exactly one owner after a crash.
    const metapb::Peer* source = FindPeerOnStore(merged->merge->source, context_.store.value);
    CHECK(source != nullptr);
    AddTombstone(merged->merge->source, *source, &batch_);
  }
  return absl::OkStatus();
}

// A table is durable before the apply state that covers it.  After a crash in between, the entries
// from the last durable state on are applied again in order, which has the same result.
absl::Status ApplyWorker::Ingest(const Applier& applier, std::string_view tables) const {
  CHECK(!applier.frozen());
  const std::string path =
      JoinPath(context_.scratch_dir, fmt::format("ingest-{}.sst", applier.region().id()));
  RETURN_IF_ERROR(context_.files->CreateDirs(context_.scratch_dir));
  while (!tables.empty()) {
    const std::optional<WriteOperation> table = WriteOperation::Take(&tables);
    if (!table || table->kind != WriteOperation::kIngest)
      return DataLoss("entry {} is malformed", applier.state().applied);
    // A file that is left over may be a link to a live one, which must not be overwritten.
    context_.files->Remove(path).IgnoreError();
    ASSIGN_OR_RETURN(const auto file, context_.files->Open(path, OpenOptions::CreateNew()));
    RETURN_IF_ERROR(file->Append(table->value));
    RETURN_IF_ERROR(file->SyncData());
    RETURN_IF_ERROR(context_.engine->IngestSst(table->cf, {path}));
  }
  context_.metrics->CountAdmin("ingest_sst", "success");
  return absl::OkStatus();
}

void ApplyWorker::FinishEntries(std::vector<ApplyTask>* tasks) {
  context_.observers->ForEach([this](RegionObserver* observer) {
    for (const CommittedCommands& commands : commands_) observer->AfterApply(commands);
  });
  commands_.clear();
  for (ApplyTask& task : *tasks) {
    task.entries.erase(task.entries.begin(), task.entries.begin() + std::ssize(task.applied));
  }
}

// The children's records go into the batch that shrinks their parent, so that all exist or none.
void ApplyWorker::AddChildren(const RegionSplit& split, ApplyTask* task) {
  for (size_t i = 0; i + 1 < split.regions.size(); ++i) {
    const metapb::Region& child = split.regions[i];
    if (!ReserveChild(child)) {
      PROBE("store: the place of a child is taken");
      continue;
    }
    Applier::SaveRegion(child, raft_serverpb::PeerState::Normal, &batch_);
    Applier::SaveApplyState(child.id(), kInitialApplyState, &batch_);
    task->children.push_back(std::make_shared<const metapb::Region>(child));
  }
}

// False if the child's place on this store was destroyed, or is taken by a later replica.
bool ApplyWorker::ReserveChild(const metapb::Region& child) {
  const metapb::Peer* self = FindPeerOnStore(child, context_.store.value);
  const RegionId id(child.id());
  if (self == nullptr) return false;
  const auto taken = [&] {
    if (const auto state = ReadRegionState(*context_.engine, id)) {
      const metapb::Peer* last = FindPeerOnStore(state->region(), context_.store.value);
      const bool dead = state->state() == raft_serverpb::PeerState::Tombstone;
      if (!dead || last == nullptr || last->id() >= self->id()) return true;
    }
    return StoredPeer(*context_.log, id).value > self->id();
  };
  if (taken() || !context_.regions->BeginSplit(id, PeerId(self->id()))) return false;
  // The child's shard may have finished destroying it just before the reservation.
  if (!taken()) return true;
  context_.regions->EndTransition(id);
  return false;
}

void ApplyWorker::WriteDurably(engine::WriteBatch batch, TaskRunner* reply_to, Task done) {
  strand_->Post([this, reply_to, batch = std::move(batch), done = std::move(done)]() mutable {
    if (!failed_ && Write(&batch, /*durably=*/true)) reply_to->Post(std::move(done));
  });
}

bool ApplyWorker::Write(engine::WriteBatch* batch, bool durably) {
  std::optional<raftlog::LogBatch> record;
  if (durably) milestones_.Add(batch, &record.emplace());
  CHECK(logged_.empty() || batch == &batch_);
  const absl::Status s = context_.engine->Write(batch, {.sync = durably, .logged = logged_});
  logged_.clear();
  if (!s.ok()) {
    Fail(Annotate(s, "engine"));
    return false;
  }
  // It precedes, and so is synced with, everything that the shards do on hearing of this write.
  if (record.has_value()) log_writer_->Append(*std::move(record), false, nullptr, nullptr);
  return true;
}

void ApplyWorker::Fail(const absl::Status& status) {
  failed_ = true;
  context_.fatal(status);
}

}  // namespace tikv::server
