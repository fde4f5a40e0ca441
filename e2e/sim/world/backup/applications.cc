#include "e2e/sim/world/backup/applications.h"

#include "backup/cluster/restore_claim.h"
#include "client/txn/async_snapshot.h"
#include "client/txn/async_txn.h"
#include "lib/base/bytes.h"

namespace tikv::sim {
namespace {

template <class Response, class Request>
absl::StatusOr<Response> CallRaw(Program& program, const std::string& method, Request request) {
  ASSIGN_OR_RETURN(const client::RegionLeader leader, program.cluster()->Locate(request.key()));
  *request.mutable_context() = leader.Context();
  ASSIGN_OR_RETURN(Response response, program.cluster()->CallStore<Response>(
                                          leader.address, "/tikvpb.Tikv/" + method, request,
                                          {.timeout = std::chrono::seconds(5)}));
  if (response.has_region_error() || !response.error().empty())
    return Unavailable("{} is refused", method);
  return response;
}

// Keys of the first sort before the lanes, and so become primary keys.
const char* ScratchFolder(Random* random) {
  return random->OneIn(2) ? "early-scratch/" : "scratch/";
}

bool HasFailedOverSince(const client::Succession& all, uint64_t generation) {
  for (; generation < all.promotions.size(); ++generation) {
    if (!all.promotions[generation].clean()) return true;
  }
  return false;
}

}  // namespace

absl::Status Applications::Run(Program& program) {
  using std::chrono::seconds;
  return program.threads().ParallelFor(
      Lanes::kCount + 1, Lanes::kCount + 1, [&](size_t lane) -> absl::Status {
        for (;;) {
          program.threads().Sleep(world_.UpTo(seconds(lane < Lanes::kCount ? 1 : 3)));
          if (lane < Lanes::kCount) {
            if (!Commit(program, lane).ok()) program.threads().Sleep(seconds(1));
            continue;
          }
          Audit(program).IgnoreError();
          if (writes_raw_) PutRaw(program).IgnoreError();
          if (changes_settings_)
            settings_.Raise(program, [&] { return IsPrimary(program.site()); }).IgnoreError();
          if (deletes_ranges_ && world_.random.OneIn(8) && IsPrimary(program.site()))
            DeleteRange(program).IgnoreError();
        }
      });
}

absl::Status Applications::Commit(Program& program, size_t lane) {
  Random& random = world_.random;
  const client::TxnOptions options{.commit_mode =
                                       static_cast<client::CommitMode>(random.Uniform(3))};
  ASSIGN_OR_RETURN(
      const auto txn,
      program.OnDriver<absl::StatusOr<std::shared_ptr<client::AsyncTxn>>>(
          [&](auto* context, auto done) { client::AsyncTxn::Begin(context, options, done); }));
  ASSIGN_OR_RETURN(const auto head,
                   program.OnDriver<absl::StatusOr<std::optional<std::string>>>(
                       [&](auto*, auto done) { txn->Get(Lanes::HeadKey(lane), done); }));
  const size_t id = lanes_.Draw(lane, LeadingNumber(head.value_or("")), txn->start_ts(), &random);
  for (const auto& [key, value] : lanes_.at(id).writes)
    RETURN_IF_ERROR(value ? txn->Put(key, *value) : txn->Delete(key));
  if (deletes_ranges_)
    RETURN_IF_ERROR(
        txn->Put(fmt::format("{}{}{}", ScratchFolder(&random), random.Uniform(10), lane),
                 std::to_string(id)));
  ASSIGN_OR_RETURN(const auto result, program.OnDriver<absl::StatusOr<client::CommitResult>>(
                                          [&](auto*, auto done) { txn->Commit(done); }));
  lanes_.at(id).commit_ts = result.commit_ts;
  lanes_.at(id).generation = GenerationOfWrite(program.site(), result.commit_ts);
  longest_pause_ = std::max(
      longest_pause_, world_.scheduler.Now() - std::exchange(last_commit_, world_.scheduler.Now()));
  ++world_.report.counts["ops"];
  return absl::OkStatus();
}

Duration Applications::TakeLongestPause() {
  return std::max(std::exchange(longest_pause_, {}), world_.scheduler.Now() - last_commit_);
}

uint64_t Applications::GenerationOfWrite(const Site& site, uint64_t ts) {
  client::Succession before = succession();
  before.promotions.resize(before.GenerationAt(ts));
  const std::optional<uint64_t> tenure = before.LastTenureOf(site.id, first_.id);
  if (!tenure) world_.Violate("I56", site.name() + " has taken a write, but was never the primary");
  return tenure.value_or(0);
}

absl::StatusOr<Pairs> Applications::Scan(Program& program, uint64_t ts) {
  std::optional<client::AsyncSnapshot> snapshot;
  ASSIGN_OR_RETURN(
      const auto found,
      program.OnDriver<absl::StatusOr<std::vector<client::KeyValue>>>(
          [&](auto* context, auto done) { snapshot.emplace(context, ts).Scan({}, 10'000, done); }));
  return Pairs(found.begin(), found.end());
}

absl::StatusOr<Pairs> Applications::Read(Program& program, uint64_t ts, uint64_t first_generation,
                                         uint64_t last_generation) {
  ASSIGN_OR_RETURN(Pairs pairs, Scan(program, ts));
  Expect(program.machine().name(), pairs, ts, first_generation, last_generation);
  return pairs;
}

void Applications::Expect(const std::string& reader, const Pairs& pairs, uint64_t ts,
                          uint64_t first_generation, uint64_t last_generation) {
  snapshots_.push_back(
      {fmt::format("{} at {} ms", reader,
                   (world_.scheduler.Now() - MonotonicTime{0}) / std::chrono::milliseconds(1)),
       pairs, ts, first_generation, std::min(last_generation, succession().generation())});
  ++world_.report.counts["snapshots"];
}

absl::Status Applications::Audit(Program& program) {
  ASSIGN_OR_RETURN(auto claim, client::RestoreClaim::Read(program.cluster(),
                                                          client::RestoreClaim::Scope::kWhole));
  ASSIGN_OR_RETURN(const uint64_t now, program.cluster()->Timestamp());
  const uint64_t ts =
      protocol::EarlierBy(now, world_.random.OneIn(3) ? world_.random.Uniform(30'000) : 0);
  const uint64_t generation = claim.state().generation + (claim.state().finished() ? 1 : 0);
  return Read(program, ts, claim.state().follows() || claim.state().finished() ? generation : 0,
              UINT64_MAX)
      .status();
}

void Applications::Judge() {
  const client::Succession all = succession();
  if (const std::string lost = lanes_.FindLostCommit(all); !lost.empty())
    world_.Violate("I57", lost);
  for (const Snapshot& seen : std::exchange(snapshots_, {})) {
    std::string difference;
    for (uint64_t generation = seen.first_generation; generation <= seen.last_generation;
         ++generation) {
      difference = lanes_.Compare(seen.pairs, seen.ts, generation, all);
      if (difference.empty()) break;
    }
    if (!difference.empty())
      world_.Violate("I55", fmt::format("{} has read a wrong snapshot of {}: {}", seen.reader,
                                        seen.ts, difference));
  }
}

absl::Status Applications::PutRaw(Program& program) {
  kvrpcpb::RawPutRequest request;
  request.set_key(fmt::format("raw-{}", ++world_.report.counts["raw puts"]));
  request.set_value("1");
  const uint64_t generation = succession().LastTenureOf(program.site().id, first_.id).value_or(0);
  RETURN_IF_ERROR(CallRaw<kvrpcpb::RawPutResponse>(program, "RawPut", request).status());
  raw_keys_[request.key()] = generation;
  return absl::OkStatus();
}

std::vector<std::string> Applications::RawKeys() const {
  std::vector<std::string> keys;
  keys.reserve(raw_keys_.size());
  for (const auto& [key, generation] : raw_keys_) keys.push_back(key);
  return keys;
}

void Applications::OnBackup(const client::Manifest& backup,
                            const std::vector<std::string>& raw_keys) {
  const client::Succession all = succession();
  if (!backup.parts.contains(client::kRawPart) || backup.generation != all.generation()) return;
  for (const std::string& key : raw_keys) {
    if (!HasFailedOverSince(all, raw_keys_.at(key))) raw_keys_.at(key) = backup.generation + 1;
  }
}

absl::Status Applications::CheckRawKeys(Program& program) {
  const client::Succession all = succession();
  for (const auto& [key, generation] : raw_keys_) {
    if (HasFailedOverSince(all, generation)) continue;
    kvrpcpb::RawGetRequest request;
    request.set_key(key);
    ASSIGN_OR_RETURN(const auto found,
                     CallRaw<kvrpcpb::RawGetResponse>(program, "RawGet", request));
    if (found.not_found())
      world_.Violate("I57", fmt::format("a promotion has lost the key {}", key));
  }
  return absl::OkStatus();
}

absl::Status Applications::DeleteRange(Program& program) {
  const uint64_t first = world_.random.Uniform(6);
  const std::string folder = ScratchFolder(&world_.random);
  world_.Note(fmt::format("{} deletes from {}{}", program.site().name(), folder, first));
  const RangeSet keys({folder + std::to_string(first), folder + std::to_string(first + 4)});
  return client::ClearKeys(program.cluster(), client::kTxnPart, keys, /*token=*/0);
}

absl::Status Applications::Watch(Program& program) {
  const auto start_over_after = [this](const absl::Status& status) {
    if (absl::IsOutOfRange(status) ||
        Message(status).find("another history") != std::string::npos) {
      const auto promotions = succession().promotions;
      if (!absl::IsOutOfRange(status) && !world_.forces_pd() &&
          std::ranges::all_of(promotions, &client::Promotion::clean))
        world_.Violate("I59", "a watch cannot go on after a switchover");
      watch_ = {};
      watched_heads_.clear();
    }
    return status;
  };
  ASSIGN_OR_RETURN(auto claim, client::RestoreClaim::Read(program.cluster(),
                                                          client::RestoreClaim::Scope::kWhole));
  if (claim.state().unfinished()) return Unavailable("the promotion is unfinished");
  const auto feed = program.cluster()->port().OpenFeed(watch_);
  if (!IsPrimary(program.site())) return absl::OkStatus();
  RETURN_IF_ERROR(start_over_after(feed.status()));
  for (auto heads = watched_heads_; IsPrimary(program.site()) || !world_.random.OneIn(8);) {
    const auto events = (*feed)->Next(std::chrono::seconds(1));
    RETURN_IF_ERROR(start_over_after(events.status()));
    for (const client::WatchEvent& event : *events) OnWatched(event, &heads);
  }
  return absl::OkStatus();
}

void Applications::OnWatched(const client::WatchEvent& event, std::map<size_t, size_t>* heads) {
  if (event.kind == client::WatchEvent::Kind::kProgress) {
    watch_ = {.from = event.timestamp, .epoch = event.epoch};
    watched_heads_ = *heads;
  }
  for (const client::WatchRow& row : event.rows) {
    if (!row.key.ends_with("head")) continue;
    const size_t id = LeadingNumber(row.value.value_or(""));
    const Lanes::Txn& txn = lanes_.at(id);
    if (heads->contains(txn.lane) && heads->at(txn.lane) != txn.parent)
      world_.Violate("I59",
                     fmt::format("a watch has seen transaction {} and then {}, which follows {}",
                                 heads->at(txn.lane), id, txn.parent));
    (*heads)[txn.lane] = id;
  }
}

}  // namespace tikv::sim
