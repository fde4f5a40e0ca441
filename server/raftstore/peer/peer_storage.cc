#include "server/raftstore/peer/peer_storage.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "lib/base/check.h"
#include "lib/base/status.h"
#include "lib/engine/engine.h"

namespace tikv::server {
namespace {

// A replica added after the snapshot was taken would not find itself in it.
bool Includes(const eraftpb::ConfState& conf, uint64_t peer) {
  auto in = [&](const auto& ids) { return std::find(ids.begin(), ids.end(), peer) != ids.end(); };
  return in(conf.voters()) || in(conf.learners()) || in(conf.voters_outgoing()) ||
         in(conf.learners_next());
}

}  // namespace

PeerStorage::PeerStorage(raftlog::RaftLog* log, uint64_t region_id, eraftpb::ConfState initial,
                         uint64_t applied)
    : log_(log),
      region_id_(region_id),
      initial_(std::make_unique<eraftpb::ConfState>(std::move(initial))),
      applied_(applied) {}

absl::StatusOr<raft::LogStorage::InitialState> PeerStorage::Initial() {
  const raftlog::HardState stored = log_->GetHardState(region_id_);
  InitialState state;
  state.hard_state.set_term(stored.term);
  state.hard_state.set_vote(stored.vote);
  // A commit index that moved alone is not written, while the engine holds what it allowed.
  state.hard_state.set_commit(std::max(stored.commit, applied_));
  CHECK(initial_ != nullptr) << "the initial state is read once";
  state.conf_state = std::move(*std::exchange(initial_, nullptr));
  return state;
}

absl::Status PeerStorage::Entries(uint64_t low, uint64_t high, uint64_t max_bytes,
                                  std::vector<eraftpb::Entry>* out) {
  if (fetched_ == nullptr || fetched_->low != low) {
    return ReadStoredEntries(*log_, region_id_, low, high, max_bytes, out);
  }
  FetchedEntries& fetched = *std::exchange(fetched_, nullptr);
  CHECK_LE(low + fetched.entries.size(), high);
  std::ranges::move(fetched.entries, std::back_inserter(*out));
  return fetched.status;
}

bool PeerStorage::IsCached(uint64_t low) {
  return (fetched_ != nullptr && fetched_->low == low) || log_->IsCached(region_id_, low);
}

void FetchRequests::Add(uint64_t to) {
  if (std::ranges::count(requests_, to, &Request::to) == 0) requests_.push_back({to, false});
}

std::vector<uint64_t> FetchRequests::TakeNew() {
  std::vector<uint64_t> followers;
  for (Request& request : requests_) {
    if (!std::exchange(request.taken, true)) followers.push_back(request.to);
  }
  return followers;
}

void FetchRequests::End(uint64_t to) {
  std::erase_if(requests_, [to](const Request& request) { return request.to == to; });
}

void PeerStorage::WithFetched(FetchedEntries fetched, absl::FunctionRef<void()> use) {
  fetched_ = &fetched;
  use();
  fetched_ = nullptr;
}

absl::Status ReadStoredEntries(const raftlog::RaftLog& log, uint64_t region_id, uint64_t low,
                               uint64_t high, uint64_t max_bytes,
                               std::vector<eraftpb::Entry>* out) {
  bool damaged = false;
  RETURN_IF_ERROR(log.Read(region_id, low, high, max_bytes,
                           [&](uint64_t index, uint64_t term, std::string_view stored) {
                             damaged |= stored.empty();
                             if (damaged) return;
                             eraftpb::Entry& entry = out->emplace_back();
                             entry.set_index(index);
                             entry.set_term(term);
                             entry.set_entry_type(static_cast<eraftpb::EntryType>(stored.front()));
                             entry.set_data(stored.data() + 1, stored.size() - 1);
                           }));
  if (damaged) return DataLoss("empty entry in the log of region {}", region_id);
  return absl::OkStatus();
}

absl::StatusOr<uint64_t> PeerStorage::Term(uint64_t index) { return log_->Term(region_id_, index); }

uint64_t PeerStorage::FirstIndex() { return log_->FirstIndex(region_id_); }
uint64_t PeerStorage::LastIndex() { return log_->LastIndex(region_id_); }

absl::StatusOr<eraftpb::Snapshot> SnapshotOffer::Request(uint64_t min_index, uint64_t to) {
  if (snapshot_ != nullptr && snapshot_->header.metadata().index() >= min_index &&
      Includes(snapshot_->header.metadata().conf_state(), to) &&
      std::ranges::count(snapshot_->recipients, to) == 0) {
    snapshot_->recipients.push_back(to);
    used_ = true;
    return snapshot_->header;
  }
  wanted_ = true;
  return Unavailable("the snapshot is being taken");
}

void SnapshotOffer::Provide(OutgoingSnapshot snapshot) {
  CHECK(wanted_ && snapshot.data != nullptr);
  wanted_ = false;
  used_ = true;
  snapshot_ = std::make_unique<OutgoingSnapshot>(std::move(snapshot));
}

std::shared_ptr<const engine::Snapshot> SnapshotOffer::DataOf(
    const eraftpb::SnapshotMetadata& header) const {
  if (snapshot_ == nullptr) return nullptr;
  const auto& mine = snapshot_->header.metadata();
  if (mine.index() != header.index() || mine.term() != header.term()) return nullptr;
  return snapshot_->data;
}

void SnapshotOffer::DropIfIdle() {
  if (!used_) snapshot_.reset();
  used_ = false;
}

void PeerStorage::AddTo(uint64_t region_id, const raft::Ready& ready, raftlog::LogBatch* batch) {
  for (const eraftpb::Entry& entry : ready.entries) {
    const char type = static_cast<char>(entry.entry_type());
    batch->AppendEntry(region_id, entry.index(), entry.term(), std::string_view(&type, 1),
                       entry.data());
  }
  // A commit index that moved alone is not worth a write: a replica that starts again learns it
  // from its leader, or by leading.  Unless it says who votes (Peer::TakeReady).
  if (ready.hard_state.has_value() && ready.must_sync) {
    const auto& hard = *ready.hard_state;
    batch->SetHardState(region_id, {hard.term(), hard.vote(), hard.commit()});
  }
}

absl::StatusOr<eraftpb::Entry> ReadStoredEntry(const raftlog::RaftLog& log, uint64_t region_id,
                                               uint64_t index) {
  if (!log.Contains(region_id) || index < log.FirstIndex(region_id) ||
      index > log.LastIndex(region_id)) {
    return NotFound("region {} has no entry {}", region_id, index);
  }
  std::vector<eraftpb::Entry> entries;
  RETURN_IF_ERROR(ReadStoredEntries(log, region_id, index, index + 1, 0, &entries));
  return std::move(entries.at(0));
}

}  // namespace tikv::server
