// Messages between stores, honest and forged, into a store with one led region: wrong regions,
// stores and epochs, terms and indexes of any size, tombstones, votes, snapshots without data.
// The store goes on, and its data is as before unless a forged leader of a higher term took over.
#include "e2e/fuzz/fill.h"
#include "e2e/fuzz/input.h"
#include "e2e/fuzz/target.h"
#include "lib/base/check.h"
#include "proto/raft_serverpb.pb.h"
#include "server/port/write_command.h"
#include "server/raftstore/apply/entry_data.h"
#include "server/raftstore/testing/cluster.h"

namespace tikv::fuzz {
namespace {

using namespace tikv::server;

constexpr size_t kMaxMessages = 60;
constexpr std::string_view kWords[] = {"", "a", "m", "\xff"};

class World {
 public:
  explicit World(Input in) : in_(in), cluster_(1, 1) {
    CHECK_EQ(cluster_.Leader(), 1U);
    CHECK_EQ(cluster_.Put("a", "1"), "");
  }

  void Run() {
    for (size_t n = 0; n < kMaxMessages && !in_.empty(); ++n) {
      if (in_.Byte() < 16) {
        cluster_.Tick(1 + static_cast<int>(in_.Below(20)));
      } else {
        cluster_.at(1).store().OnMessage(NextMessage(), nullptr, cluster_.now);
        if (in_.Flip()) cluster_.Settle();
      }
    }
    cluster_.Tick(3);
    CHECK_OK(cluster_.at(1).fatal());
    // Entries that a forged leader appended hold no writes.  A store that was told to leave does.
    if (!told_to_leave_) CHECK_EQ(cluster_.Stored(1, "a"), "1");
    cluster_.at(1).Stop();
    cluster_.at(1).Start();
    if (!told_to_leave_) CHECK_EQ(cluster_.Stored(1, "a"), "1");
  }

 private:
  uint64_t Near(uint64_t n) {
    const uint8_t b = in_.Byte();
    if (b < 16) return n + b;
    if (b < 32) return n - (b - 16U);
    return in_.Number();
  }

  raft_serverpb::RaftMessage NextMessage() {
    raft_serverpb::RaftMessage m;
    if (in_.Flip()) Fill(&in_, kWords, &m);
    const uint64_t region = in_.Byte() < 200 ? 1 : in_.Below(4);
    m.set_region_id(region);
    m.mutable_from_peer()->set_id(Near(102));
    m.mutable_from_peer()->set_store_id(2 + in_.Below(2));
    m.mutable_to_peer()->set_id(in_.Byte() < 200 ? 101 : Near(101));
    m.mutable_to_peer()->set_store_id(1);
    Peer* peer = cluster_.at(1).store().FindPeer(RegionId(region));
    const uint64_t version = peer != nullptr ? peer->region().region_epoch().version() : 1;
    m.mutable_region_epoch()->set_version(Near(version));
    m.mutable_region_epoch()->set_conf_ver(Near(version));
    if (in_.Byte() > 240) m.set_is_tombstone(true);
    told_to_leave_ |= m.is_tombstone();
    Forge(peer, m.mutable_message());
    m.mutable_message()->set_from(m.from_peer().id());
    m.mutable_message()->set_to(m.to_peer().id());
    return m;
  }

  void Forge(Peer* peer, eraftpb::Message* m) {
    if (in_.Flip()) m->set_msg_type(static_cast<eraftpb::MessageType>(in_.Below(20)));
    if (in_.Flip()) m->set_term(Near(peer != nullptr ? peer->raft().term() : 5));
    if (in_.Flip()) m->set_index(Near(peer != nullptr ? peer->raft().last_index() : 5));
    if (in_.Flip()) m->set_log_term(Near(peer != nullptr ? peer->raft().term() : 5));
    if (in_.Flip()) m->set_commit(Near(peer != nullptr ? peer->raft().commit() : 5));
    // Their data would be taken for real: a store believes its leader.
    for (auto& e : *m->mutable_entries()) {
      e.set_entry_type(eraftpb::EntryType::EntryNormal);
      e.clear_data();
      e.clear_context();
    }
    for (size_t n = in_.Below(3); n > 0; --n) {
      auto* e = m->add_entries();
      e->set_index(m->index() + static_cast<uint64_t>(m->entries_size()));
      e->set_term(m->term());
    }
  }

  Input in_;
  TestCluster cluster_;
  bool told_to_leave_ = false;
};

}  // namespace

void RunInput(std::string_view bytes) { World(Input(bytes)).Run(); }

std::vector<std::string> Seeds() {
  using namespace std::string_literals;
  // Epochs and peers that fit; votes, heartbeats, appends, another region.
  return {
      "\x20\0\0\0\0\0\0\0\0\0\1\5\1\1\1\0\1\0\1\0\0\1\x20\0\0\0\0\0\0\0\0\0\1\3\1\1\1\0\1\0\1\0\2\1"s,
      "\x20\0\0\0\0\0\0\0\0\0\1\x11\1\2\1\0\1\0\1\0\0\1\1\x13"s,
      "\x20\0\xff\2\0\0\0\0\0\0\1\x08\1\x40\1\x05\1\0\1\0\0\1\1\x13"s,
      "\x20\1\3\5\1\2\7\3\4\4\1\1\0\0\0\0\0\0\0\xff\1\x07\1\1\0\0\0\0\0\1\1\1\2\1"s};
}

}  // namespace tikv::fuzz
