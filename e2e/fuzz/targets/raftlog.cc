// Opening a damaged Raft log: as segments of records that were sealed around any payload, and as
// a log that was written, then crashed, cut and rotted.  It opens or says that it is damaged, what
// it shows is what was written, and what opens goes on and opens the same again.
#include "e2e/fuzz/input.h"
#include "e2e/fuzz/target.h"
#include "lib/base/check.h"
#include "lib/base/status.h"
#include "lib/raftlog/format.h"
#include "lib/raftlog/raft_log.h"
#include "lib/raftlog/segment.h"
#include "lib/sim/file_system.h"

namespace tikv::fuzz {
namespace {

using raftlog::LogBatch;
using raftlog::RaftLog;

constexpr uint64_t kSegmentBytes = 4096;
constexpr uint64_t kSalt = 7;
constexpr std::string_view kDir = "/log";

// `life` seeds the salts, which must not repeat.
absl::StatusOr<std::unique_ptr<RaftLog>> Open(sim::SimFileSystem* fs, uint64_t life) {
  return RaftLog::Open(fs,
                       {.dir = std::string(kDir),
                        .segment_bytes = kSegmentBytes,
                        .cache_bytes = 1024,
                        .max_segments = 3,
                        .spare_segments = 1},
                       Random(life, "log"));
}

// All that the log says, read in small steps.  Data of `known` begins with its index and term.
std::string Describe(const RaftLog& log, bool known) {
  std::string out;
  for (const auto id : log.Groups()) {
    const auto hs = log.GetHardState(id);
    const uint64_t low = log.FirstIndex(id), high = log.LastIndex(id) + 1;
    out += fmt::format("{}: {}/{}/{} {}..{} {}\n", id, hs.term, hs.vote, hs.commit, low, high,
                       log.Get(id, "k").value_or("-"));
    if (low >= high) continue;
    CHECK_LT(high - low, 10'000U) << "entries out of nothing";
    uint64_t next = low;
    while (next < high) {
      const absl::Status read =
          log.Read(id, next, high, 500, [&](uint64_t index, uint64_t term, std::string_view data) {
            CHECK_EQ(index, next);
            if (known) CHECK(data.starts_with(fmt::format("{}@{}:", index, term))) << data;
            out += fmt::format(" {}@{}+{}", index, term, data.size());
            ++next;
          });
      CHECK_OK(read);
      CHECK_OK(log.Term(id, next - 1));
    }
  }
  return out;
}

// What opened must take more, and be the same at the next start.
void GoOn(sim::SimFileSystem* fs, std::unique_ptr<RaftLog> log, bool known) {
  LogBatch batch;
  batch.RemoveGroup(99);
  batch.AppendEntry(99, 1, 1, "1@1:x");
  CHECK_OK(log->Append(&batch, true));
  const std::string before = Describe(*log, known);
  if (before.size() % 2 == 0) CHECK_OK(log->Close());
  log.reset();
  const auto again = Open(fs, 3);
  CHECK_OK(again);
  CHECK_EQ(Describe(**again, known), before);
}

void WriteSegment(sim::SimFileSystem* fs, uint32_t sequence, uint64_t previous_end,
                  std::string_view records) {
  std::string bytes = raftlog::EncodeSegmentHeader(
      {.sequence = sequence, .salt = kSalt, .previous_end = previous_end});
  bytes.resize(raftlog::kFirstRecord);
  bytes += records;
  bytes.resize(std::max<size_t>(bytes.size(), kSegmentBytes));
  auto file = fs->Open(JoinPath(kDir, raftlog::SegmentName(sequence)), OpenOptions::Create());
  CHECK_OK(file);
  CHECK_OK((*file)->Append(bytes));
  CHECK_OK((*file)->Sync());
}

// One or two segments; each record's payload is whatever the input says.
void SealedRecords(Input in) {
  sim::SimFileSystem fs{Random(1)};
  CHECK_OK(fs.CreateDirs(std::string(kDir)));
  uint32_t sequence = 1;
  uint64_t previous_end = 0;
  std::string records;
  while (!in.empty()) {
    const uint8_t how = in.Byte();
    if (how == 255 && sequence < 3) {
      WriteSegment(&fs, sequence++, previous_end, records);
      previous_end = raftlog::kFirstRecord + records.size();
      records.clear();
    }
    std::string record(raftlog::kRecordHeaderSize, '\0');
    record += in.Bytes();
    raftlog::SealRecord(&record, kSalt, raftlog::kFirstRecord + records.size());
    if (how % 8 == 7) record[how / 8 % record.size()] ^= 1;
    record.resize(raftlog::AlignToSector(record.size()));
    records += record;
  }
  WriteSegment(&fs, sequence, previous_end, records);
  auto log = Open(&fs, 2);
  if (log.ok()) return GoOn(&fs, *std::move(log), false);
  CHECK(absl::IsDataLoss(log.status())) << log.status();
}

// A batch as the raft thread writes them.
void Fill(Input* in, const RaftLog& log, LogBatch* batch, uint64_t round) {
  const uint64_t id = 1 + in->Below(3);
  const uint64_t truncated = log.TruncatedIndex(id), last = log.LastIndex(id);
  switch (in->Below(8)) {
    case 0:
      return batch->RemoveGroup(id);
    case 1:
      return batch->CompactTo(id, last + 1 + in->Below(9), round);
    case 2:
      return batch->Put(id, "k", in->Bytes());
    case 3:
      if (last > truncated) batch->CompactTo(id, last - 1, log.Term(id, last - 1).value_or(0));
      return;
    default:
      break;
  }
  uint64_t index = last + 1;
  if (last > truncated && in->Flip()) index = last;
  for (size_t n = 1 + in->Below(4); n > 0; --n, ++index) {
    batch->AppendEntry(id, index, round,
                       fmt::format("{}@{}:{}", index, round, std::string(in->Byte(), 'x')));
  }
  batch->SetHardState(id, {.term = round, .vote = id, .commit = truncated});
}

void Damage(sim::SimFileSystem* fs, Input* in) {
  const auto names = *fs->List(std::string(kDir));
  const std::string path = JoinPath(kDir, names[in->Below(names.size())]);
  const uint64_t size = *fs->FileSize(path);
  const uint64_t at = (in->Byte() * 256U + in->Byte()) % (size + 1);
  switch (in->Below(4)) {
    case 0:
      CHECK_OK(fs->Remove(path));
      return;
    case 1: {
      auto file = fs->Open(path, OpenOptions::Write());
      CHECK_OK(file);
      CHECK_OK((*file)->Truncate(at));
      CHECK_OK((*file)->Sync());
      return;
    }
    case 2: {
      auto file = fs->Open(path, OpenOptions::Write());
      CHECK_OK(file);
      CHECK_OK((*file)->WriteAt(at, in->Bytes()));
      CHECK_OK((*file)->Sync());
      return;
    }
    default:
      if (at < size) fs->Rot(path, at);
  }
}

void WrittenThenDamaged(Input in) {
  sim::SimFileSystem fs{Random(in.Byte())};
  {
    auto log = Open(&fs, 1);
    CHECK_OK(log);
    uint64_t round = 0;
    for (size_t n = in.Below(40); n > 0; --n) {
      LogBatch batch;
      Fill(&in, **log, &batch, ++round);
      if (!batch.empty()) CHECK_OK((*log)->Append(&batch, in.Flip()));
    }
    if (in.Flip()) CHECK_OK((*log)->Close());
  }
  if (in.Flip()) fs.Crash();
  for (size_t n = in.Below(3); n > 0; --n) Damage(&fs, &in);
  auto log = Open(&fs, 2);
  if (log.ok()) return GoOn(&fs, *std::move(log), true);
  CHECK(absl::IsDataLoss(log.status())) << log.status();
}

}  // namespace

void RunInput(std::string_view bytes) {
  Input in(bytes);
  in.Flip() ? WrittenThenDamaged(in) : SealedRecords(in);
}

std::vector<std::string> Seeds() {
  raftlog::LogBatch items;
  items.AppendEntry(1, 1, 1, "", "1@1:one");
  items.AppendEntry(1, 2, 1, "", "2@1:two");
  items.SetHardState(1, {.term = 1, .vote = 2, .commit = 1});
  raftlog::LogBatch more;
  more.AppendEntry(1, 2, 2, "", "again");
  more.Put(1, "k", "v");
  more.CompactTo(1, 1, 1);
  more.AppendEntry(2, 1, 1, "", "");
  more.RemoveGroup(2);
  more.Delete(1, "k");
  const auto record = [](std::string_view payload, int how) {
    std::string out;
    out.push_back(static_cast<char>(how));
    out.push_back(static_cast<char>(payload.size()));
    return out.append(payload);
  };
  std::string work = "\1\7\x14";
  for (int i = 0; i < 60; ++i)
    work += {static_cast<char>(i), static_cast<char>(i % 9), '\1', '\3', '\x30'};
  return {std::string(1, '\0') + record(items.items(), 0) + record(more.items(), 0) + record("", 0),
          std::string(1, '\0') + record(items.items(), 0) + record(more.items(), 255) +
              record(more.items(), 15),
          work, work + "\1\1\2\3\4\5"};
}

}  // namespace tikv::fuzz
