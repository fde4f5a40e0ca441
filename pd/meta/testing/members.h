// Three members of a cluster in one process, whose messages go from one to the other at once.
#pragma once

#include <gtest/gtest.h>

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "lib/base/check.h"
#include "lib/engine/mem/mem_engine.h"
#include "lib/sim/file_system.h"
#include "lib/sim/scheduler.h"
#include "pd/meta/store/replicated_store.h"

namespace tikv::pd::meta {

// Frames go straight to the receivers.
class Network {
 public:
  class Port : public Transport {
   public:
    Port(Network* network, uint64_t from) : network_(network), from_(from) {}
    void SetPeers(const PeerUrls&) override {}
    void Send(uint64_t to, const Frame& frame) override {
      network_->sent_bytes[to] += frame.payload.size();
      auto it = network_->receivers.find(to);
      if (it != network_->receivers.end()) {
        it->second->OnFrame(from_, frame);
      } else if (network_->on_lost) {
        network_->on_lost(to, frame);
      }
    }
    void SendSnapshot(const eraftpb::Message& message,
                      std::shared_ptr<const engine::Snapshot> state,
                      std::function<void(bool)> done) override {
      if (network_->on_snapshot) network_->on_snapshot(message, std::move(state));
      done(network_->on_snapshot != nullptr);
    }

   private:
    Network* const network_;
    const uint64_t from_;
  };
  std::map<uint64_t, TransportReceiver*> receivers;
  std::map<uint64_t, size_t> sent_bytes;  // By receiver.
  std::function<void(uint64_t to, const Frame& frame)> on_lost;
  // Delivers snapshots; without it they are lost.
  std::function<void(const eraftpb::Message&, std::shared_ptr<const engine::Snapshot>)> on_snapshot;
};

// What a member told of its times.
struct RecordedTimings : Timings {
  void OnLogWritten(Duration) override { ++log_writes; }
  void OnApplied(Duration) override { ++applied; }
  void OnRoundTrip(uint64_t member, Duration took) override { round_trips[member] = took; }
  void OnCommitted(bool ok, Duration) override { ++(ok ? committed : refused); }
  int log_writes = 0, applied = 0, committed = 0, refused = 0;
  std::map<uint64_t, Duration> round_trips;
};

// One member.
struct Node {
  Node(uint64_t id, sim::Scheduler* sim, Network* network, ReplicaOptions replica = {})
      : machine(sim, "pd-" + std::to_string(id)), fs(Random(id, "fs")), port(network, id) {
    auto opened = Storage::Open(
        &fs, "/pd", [](const std::string&) { return engine::NewMemEngine(nullptr); }, id);
    CHECK(opened.ok()) << opened.status();
    storage = *std::move(opened);
    Identity identity{id, 7, {}};
    for (uint64_t member : {1, 2, 3}) identity.members.emplace_back().set_id(member);
    CHECK(storage->Initialize(identity, /*bootstrap=*/true).ok());
    StoreDeps deps;
    deps.clock = machine.clock();
    deps.fs = &fs;
    deps.strand = strand.get();
    deps.watch_strand = watch_strand.get();
    deps.pool = watch_strand.get();
    deps.transport = &port;
    deps.storage = storage.get();
    deps.timings = &timings;
    deps.on_fatal = [](const absl::Status& status) { FAIL() << status; };
    StoreOptions options;
    options.binary_version = "v" + std::to_string(id);
    options.replica = std::move(replica);
    auto created = ReplicatedStore::Create(std::move(options), deps, id);
    CHECK(created.ok()) << created.status();
    store = *std::move(created);
    network->receivers[id] = &store->replica();
    store->Start();
  }

  sim::Machine machine;
  std::unique_ptr<Executor> strand = machine.NewStrand("meta"),
                            watch_strand = machine.NewStrand("watch");
  sim::SimFileSystem fs;
  Network::Port port;
  std::unique_ptr<Storage> storage;
  RecordedTimings timings;
  std::unique_ptr<ReplicatedStore> store;
};

// The members, none of which leads yet.
class MembersTest : public testing::Test {
 protected:
  explicit MembersTest(const ReplicaOptions& options = {}) {
    for (uint64_t id : {1, 2, 3}) {
      nodes_[id] = std::make_unique<Node>(id, &sim_, &network_, options);
    }
  }

  // Any member but this one.
  Node* Other(const Node* node) { return nodes_[node == nodes_[1].get() ? 2 : 1].get(); }
  static Frame RaftFrame(const eraftpb::Message& message) {
    return {.type = FrameType::kRaft, .payload = message.SerializeAsString()};
  }

  // Runs until a member leads that is not paused.
  Node* Elect() {
    Node* leader = nullptr;
    sim_.RunUntil(
        [&] {
          for (auto& [id, node] : nodes_) {
            if (!node->machine.paused() && node->store->IsLeader()) leader = node.get();
          }
          return leader != nullptr;
        },
        std::chrono::seconds(20));
    return leader;
  }
  static std::string Value(Node* node, const std::string& key) {
    auto found = node->store->RangeLocal(KeySelector::Single(key), {});
    return found.ok() && !found->kvs.empty() ? found->kvs[0].value : "";
  }
  static etcdserverpb::PutRequest Put(const std::string& key, std::string value) {
    etcdserverpb::PutRequest put;
    put.set_key(key);
    put.set_value(std::move(value));
    return put;
  }

  sim::Scheduler sim_;
  Network network_;
  std::map<uint64_t, std::unique_ptr<Node>> nodes_;
};

}  // namespace tikv::pd::meta
