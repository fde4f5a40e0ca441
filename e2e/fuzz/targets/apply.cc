// Committed entries into a replica's applier: writes, splits, membership changes, any bytes.  Two
// appliers decide alike, a region stays a region, a split covers what was cut, and what is refused
// writes nothing but the position.
#include <set>

#include "e2e/fuzz/fill.h"
#include "e2e/fuzz/input.h"
#include "e2e/fuzz/target.h"
#include "lib/base/check.h"
#include "lib/engine/write_batch.h"
#include "proto/eraftpb.pb.h"
#include "proto/raft_cmdpb.pb.h"
#include "server/port/write_command.h"
#include "server/raftstore/apply/applier.h"
#include "server/raftstore/apply/entry_data.h"

namespace tikv::fuzz {
namespace {

using namespace tikv::server;

constexpr std::string_view kWords[] = {"", "a", "b", "c", "m", "x", "z"};

metapb::Region FirstRegion() {
  metapb::Region region;
  region.set_id(1);
  region.set_start_key("a");
  region.set_end_key("z");
  region.mutable_region_epoch()->set_version(5);
  region.mutable_region_epoch()->set_conf_ver(5);
  for (uint64_t store = 1; store <= 3; ++store) {
    auto* peer = region.add_peers();
    peer->set_id(100 + store);
    peer->set_store_id(store);
  }
  return region;
}

void CheckRegion(const metapb::Region& region) {
  CHECK(region.id() != 0 && region.peers_size() > 0);
  CHECK(region.end_key().empty() || region.start_key() < region.end_key());
  std::set<uint64_t> peers, stores;
  for (const auto& peer : region.peers()) {
    CHECK(peers.insert(peer.id()).second && stores.insert(peer.store_id()).second);
  }
}

void CheckSplit(const metapb::Region& before, const RegionSplit& split) {
  CHECK_GT(split.regions.size(), 1U);
  std::string at = before.start_key();
  for (const auto& region : split.regions) {
    CheckRegion(region);
    CHECK_EQ(region.start_key(), at);
    CHECK_EQ(region.peers_size(), before.peers_size());
    CHECK_GT(region.region_epoch().version(), before.region_epoch().version());
    at = region.end_key();
  }
  CHECK_EQ(at, before.end_key());
  CHECK_EQ(split.regions.back().id(), before.id());
}

std::string AdminData(Input* in, const metapb::Region& region) {
  raft_cmdpb::AdminRequest request;
  static constexpr raft_cmdpb::AdminCmdType kTypes[] = {
      raft_cmdpb::AdminCmdType::BatchSplit, raft_cmdpb::AdminCmdType::ChangePeer,
      raft_cmdpb::AdminCmdType::ChangePeerV2, raft_cmdpb::AdminCmdType::CompactLog};
  Fill(in, kWords, &request);
  if (in->Flip()) request.set_cmd_type(kTypes[in->Below(std::size(kTypes))]);
  const auto& epoch = region.region_epoch();
  const bool match = in->Byte() < 200;
  return EncodeAdminEntry(match ? epoch.version() : in->Number(),
                          match ? epoch.conf_ver() : in->Number(), request);
}

std::string WriteData(Input* in, const metapb::Region& region) {
  std::string data = WriteEntryHead(in->Flip() ? region.region_epoch().version() : in->Number());
  if (in->Flip()) return data.append(in->Bytes());
  WriteCommand command;
  for (size_t n = in->Below(4); n > 0; --n) {
    const std::string_view key = kWords[in->Below(std::size(kWords))];
    if (in->Flip())
      command.Put(engine::Cf::kDefault, key, in->Bytes());
    else
      command.Delete(engine::Cf::kWrite, key);
  }
  return data + command.encoded();
}

eraftpb::Entry NextEntry(Input* in, const Applier& applier) {
  eraftpb::Entry entry;
  entry.set_index(applier.state().applied + 1);
  entry.set_term(6);
  switch (in->Below(5)) {
    case 0:
      entry.set_data(std::string(in->Bytes()));
      break;
    case 1:
      entry.set_data(WriteData(in, applier.region()));
      break;
    case 2:
      entry.set_data(AdminData(in, applier.region()));
      break;
    default: {
      entry.set_entry_type(in->Flip() ? eraftpb::EntryType::EntryConfChangeV2
                                      : eraftpb::EntryType::EntryConfChange);
      eraftpb::ConfChangeV2 change;
      Fill(in, kWords, &change);
      if (in->Flip()) change.set_context(AdminData(in, applier.region()));
      entry.set_data(in->Byte() < 240 ? change.SerializeAsString() : std::string(in->Bytes()));
      break;
    }
  }
  return entry;
}

}  // namespace

void RunInput(std::string_view bytes) {
  Input in(bytes);
  Applier one(FirstRegion(), {.applied = 10, .truncated_index = 5, .truncated_term = 5});
  Applier two = one;
  engine::WriteBatch batch, other;
  while (!in.empty()) {
    const eraftpb::Entry entry = NextEntry(&in, one);
    const metapb::Region before = one.region();
    const uint32_t written = batch.count();
    const auto outcome = one.Apply(entry, &batch);
    const auto same = two.Apply(entry, &other);
    CHECK_EQ(outcome.ok(), same.ok());
    if (!outcome.ok()) {
      CHECK(absl::IsDataLoss(outcome.status())) << outcome.status();
      return;
    }
    CHECK(outcome->verdict == same->verdict && outcome->effect.index() == same->effect.index());
    CHECK_EQ(one.state().applied, entry.index());
    CHECK_LE(one.state().truncated_index, one.state().applied);
    if (outcome->verdict != ApplyVerdict::kDone) {
      CHECK_EQ(batch.count(), written);
      CHECK(outcome->tables.empty());
      CHECK_EQ(one.region().SerializeAsString(), before.SerializeAsString());
    }
    CheckRegion(one.region());
    if (const auto* split = std::get_if<RegionSplit>(&outcome->effect)) CheckSplit(before, *split);
  }
  one.SaveState(&batch);
  two.SaveState(&other);
  CHECK(batch.TakeRep() == other.TakeRep());
}

std::vector<std::string> Seeds() {
  const metapb::Region region = FirstRegion();
  const auto entry = [](char kind, std::string data) {
    return std::string{kind, static_cast<char>(data.size())} + data;
  };
  raft_cmdpb::AdminRequest split, change, compact;
  split.set_cmd_type(raft_cmdpb::AdminCmdType::BatchSplit);
  auto* cut = split.mutable_splits()->add_requests();
  cut->set_split_key("m");
  cut->set_new_region_id(2);
  for (uint64_t id : {201, 202, 203}) cut->add_new_peer_ids(id);
  compact.set_cmd_type(raft_cmdpb::AdminCmdType::CompactLog);
  compact.mutable_compact_log()->set_compact_index(9);
  compact.mutable_compact_log()->set_compact_term(6);
  change.set_cmd_type(raft_cmdpb::AdminCmdType::ChangePeerV2);
  auto* remove = change.mutable_change_peer_v2()->add_changes();
  remove->set_change_type(eraftpb::ConfChangeType::RemoveNode);
  *remove->mutable_peer() = region.peers(2);
  eraftpb::ConfChangeV2 conf;
  conf.add_changes()->set_node_id(103);
  conf.mutable_changes(0)->set_change_type(eraftpb::ConfChangeType::RemoveNode);
  conf.set_context(EncodeAdminEntry(5, 5, change));
  WriteCommand command;
  command.Put(engine::Cf::kDefault, "b", "1");
  WriteCommand tables;
  tables.Ingest(engine::Cf::kDefault, "b", "c", "table");
  return {entry(0, EncodeAdminEntry(5, 5, split)) + entry(0, EncodeAdminEntry(5, 5, split)),
          entry(0, EncodeAdminEntry(5, 5, compact)),
          entry(0, WriteEntryHead(5) + command.encoded()),
          entry(0, WriteEntryHead(5, {}, /*tables=*/true) + tables.encoded()),
          std::string("\3\0\0\0\0\xff", 6) + entry(0, conf.SerializeAsString()).substr(1),
          "\2\1\2\3\4\5\6\7"};
}

}  // namespace tikv::fuzz
