#include "server/raftstore/shard/hibernation.h"

#include <algorithm>
#include <utility>

#include "lib/base/check.h"
#include "lib/base/probe.h"
#include "server/raftstore/shard/extra_messages.h"

namespace tikv::server {
namespace {

// By then the followers have heard of the last commit.  Going to sleep costs as much as one round
// of heartbeats, so there is no reason to wait longer.
constexpr int kIdleTicks = 2;

}  // namespace

void Hibernation::AddDormant(std::unique_ptr<Peer> peer, MonotonicTime now) {
  peer->Sleep();
  Replica* replica = replicas_.Add(std::move(peer));
  replica->rest.since = now;
  QueueWake(replica);
}

void Hibernation::Wake(Replica* replica) {
  replica->rest.idle_ticks = 0;
  replica->rest.agreed.clear();
  if (replica->peer->asleep()) WakeUp(replica, /*tell_leader=*/true);
  replicas_.MarkDirty(replica);
}

void Hibernation::WakeForRead(Replica* replica, MonotonicTime now) {
  replica->rest.last_read = now;
  Wake(replica);
}

void Hibernation::WakeFor(Replica* replica, const eraftpb::Message& message) {
  const Peer& peer = *replica->peer;
  const bool same_term = message.term() == peer.term();
  const bool from_leader = same_term && message.from() == peer.raft().leader();
  // A leader that is awake for its readers needs its heartbeats answered, and nothing more.
  const bool keep_alive = peer.IsLeader()
                              ? message.msg_type() == eraftpb::MsgHeartbeatResponse && same_term &&
                                    !message.reject() &&
                                    (!peer.asleep() || peer.raft().IsCaughtUp(message.from()))
                              : message.msg_type() == eraftpb::MsgHeartbeat && from_leader;
  if (keep_alive) return;
  std::erase(replica->rest.agreed, message.from());
  if (peer.asleep()) WakeUp(replica, /*tell_leader=*/!from_leader);
}

void Hibernation::WakeUp(Replica* replica, bool tell_leader) {
  Peer& peer = *replica->peer;
  Replica::Rest& rest = replica->rest;
  RefreshMembers(*replica);
  const metapb::Peer* leader = peer.Leader();
  peer.Wake(context_.Now(), leader == nullptr
                                ? rest.since
                                : liveness_.AliveUntil(StoreId(leader->store_id()), rest.since));
  rest.idle_ticks = 0;
  rest.agreed.clear();
  rest.wake_queued = false;
  replicas_.MarkAwake(replica);
  if (peer.IsLeader() || !tell_leader || !enabled()) return;
  // Without heartbeats it would campaign.
  for (const metapb::Peer& member : peer.region().peers()) {
    if (member.id() == peer.id().value || (leader != nullptr && member.id() != leader->id())) {
      continue;
    }
    Send(peer, member, raft_serverpb::MsgRegionWakeUp);
  }
}

void Hibernation::RefreshMembers(const Replica& replica) const {
  Peer& peer = *replica.peer;
  if (!peer.asleep() || !peer.IsLeader()) return;
  for (const metapb::Peer& member : peer.region().peers()) {
    const MonotonicTime alive =
        liveness_.AliveUntil(StoreId(member.store_id()), replica.rest.since);
    if (alive > replica.rest.since) peer.NoteAlive(member.id(), alive);
  }
}

void Hibernation::Sleep(Replica* replica, MonotonicTime now) {
  CHECK(replica->peer->IsIdle());
  replica->peer->Sleep();
  replica->rest.since = now;
  replica->rest.agreed = std::vector<uint64_t>();
  const Peer& peer = *replica->peer;
  if (!peer.IsLeader()) return;
  const auto lags = [&](const metapb::Peer& member) { return peer.members().Lags(member.id()); };
  if (replica->reported.pending_peers == 0 && std::ranges::none_of(peer.region().peers(), lags))
    return;
  replica->peer
      ->RequestHeartbeat();  // Its pending peers may have changed, and it gets no more ticks.
  replicas_.MarkDirty(replica);
}

void Hibernation::TickAwake(Replica* replica, MonotonicTime now) {
  const Peer& peer = *replica->peer;
  Replica::Rest& rest = replica->rest;
  if (!enabled() || !peer.IsLeader() || !LeaderIsIdle(replica, now)) {
    rest.idle_ticks = 0;
    rest.agreed.clear();
    return;
  }
  if (++rest.idle_ticks < kIdleTicks) return;
  if (AllAgreed(*replica)) return Sleep(replica, now);
  if ((rest.idle_ticks - kIdleTicks) % context_.config->heartbeat_ticks != 0) return;
  for (const metapb::Peer& member : peer.region().peers()) {
    if (liveness_.IsLive(StoreId(member.store_id())) && peer.raft().IsCaughtUp(member.id()) &&
        std::ranges::find(rest.agreed, member.id()) == rest.agreed.end()) {
      Send(peer, member, raft_serverpb::MsgHibernateRequest);
    }
  }
}

// Reads under the lease pass the shard by.  Without a lease each would cost a round trip.
bool Hibernation::LeaderIsIdle(Replica* replica, MonotonicTime now) const {
  Replica::Rest& rest = replica->rest;
  const uint64_t read_keys = replica->peer->lease().read_flow().keys();
  if (std::exchange(rest.read_keys, read_keys) != read_keys) rest.last_read = now;
  return now - rest.last_read >= 2 * context_.config->election_timeout() && replica->peer->IsIdle();
}

// Its store is down.  When it returns, this leader wakes.
bool Hibernation::IsExcused(const Peer& leader, const metapb::Peer& member) const {
  return !liveness_.IsLive(StoreId(member.store_id())) &&
         !leader.members().HeardOfLately(member.id());
}

bool Hibernation::AllAgreed(const Replica& replica) const {
  CHECK(replica.peer->IsLeader() && !replica.peer->asleep());
  const Peer& peer = *replica.peer;
  const std::vector<uint64_t>& agreed = replica.rest.agreed;
  int voters = 0, asleep = 0;
  for (const metapb::Peer& member : peer.region().peers()) {
    const bool sleeps =
        member.id() == peer.id().value || std::ranges::find(agreed, member.id()) != agreed.end();
    if (!sleeps && !IsExcused(peer, member)) return false;
    if (member.role() == metapb::PeerRole::Learner) continue;
    ++voters;
    asleep += sleeps ? 1 : 0;
  }
  return 2 * asleep > voters;
}

void Hibernation::OnExtraMessage(Replica* replica, const raft_serverpb::RaftMessage& message,
                                 MonotonicTime now) {
  Peer& peer = *replica->peer;
  const uint64_t from = message.from_peer().id();
  const bool current = message.message().term() == peer.term() &&
                       message.extra_msg().index() == peer.raft().last_index();
  switch (message.extra_msg().type()) {
    case raft_serverpb::MsgRegionWakeUp:
      if (!peer.IsLeader()) return;
      Wake(replica);
      return peer.Ping();
    case raft_serverpb::MsgHibernateRequest:
      if (current && from == peer.raft().leader() && !peer.IsLeader()) {
        OnSleepRequest(replica, message, now);
      }
      return;
    case raft_serverpb::MsgHibernateResponse:
      if (!current || !peer.IsLeader() || peer.asleep() || replica->rest.idle_ticks < kIdleTicks) {
        return;
      }
      std::erase(replica->rest.agreed, from);
      replica->rest.agreed.push_back(from);
      if (AllAgreed(*replica) && LeaderIsIdle(replica, now)) Sleep(replica, now);
      return;
    default:
      return;  // The others ask nothing of this store.
  }
}

void Hibernation::OnSleepRequest(Replica* replica, const raft_serverpb::RaftMessage& request,
                                 MonotonicTime now) {
  CHECK_EQ(request.from_peer().id(), replica->peer->raft().leader());
  const Peer& peer = *replica->peer;
  const bool watched = liveness_.IsLive(StoreId(request.from_peer().store_id()));
  if (!enabled() || !watched || !peer.IsIdle() || replica->doubt.raised) return;
  if (!peer.asleep()) Sleep(replica, now);
  replica->rest.since = now;
  Send(peer, request.from_peer(), raft_serverpb::MsgHibernateResponse);
}

void Hibernation::Send(const Peer& peer, const metapb::Peer& to,
                       raft_serverpb::ExtraMessageType type) {
  raft_serverpb::RaftMessage message = peer.Envelope(to);
  message.mutable_message()->set_term(peer.term());
  message.mutable_extra_msg()->set_type(type);
  message.mutable_extra_msg()->set_index(peer.raft().last_index());
  context_.output->Send(std::move(message));
}

void Hibernation::SendPing(StoreId to, raft_serverpb::ExtraMessageType type) {
  raft_serverpb::RaftMessage ping;
  ping.mutable_from_peer()->set_store_id(context_.store.value);
  ping.mutable_to_peer()->set_store_id(to.value);
  ping.mutable_extra_msg()->set_type(type);
  ping.mutable_extra_msg()->set_index(incarnation_);
  ping.set_disk_usage(static_cast<disk_usage::DiskUsage>(context_.disks.own()));
  ping.set_extra_ctx(static_cast<char>(context_.disks.own_reluctance()) +
                     context_.health->ReportFor(to, context_.Now()));
  context_.output->Send(std::move(ping));
}

void Hibernation::OnPing(const raft_serverpb::RaftMessage& ping, MonotonicTime now) {
  CHECK(IsPing(ping));
  const StoreId store(ping.from_peer().store_id());
  if (store == context_.store) return;
  // Anybody can invent stores, so nothing is kept about those that share no region with this one.
  if (!context_.regions->HasStore(store)) {
    // It may lead a region that this store has yet to hear of, and wait for a sign of life.
    if (context_.index == 0 && ping.extra_msg().type() == TypeFor(replicapb::PING)) {
      SendPing(store, TypeFor(replicapb::PING_REPLY));
    }
    return;
  }
  liveness_.OnPing(store, ping.extra_msg().index(), now);
  context_.disks.Heard(store.value, static_cast<DiskUsage>(ping.disk_usage()));
  context_.disks.HeardReluctance(store.value, ReluctanceOf(ping.extra_ctx()));
  if (context_.index == 0 && !ping.extra_ctx().empty()) {
    context_.health->OnReport(store, std::string_view(ping.extra_ctx()).substr(1), now);
  }
}

void Hibernation::Tick(MonotonicTime now) {
  if (std::exchange(was_enabled_, enabled()) && !enabled()) {
    replicas_.ForEach([this](Replica* replica) { QueueWake(replica); });
  }
  // The first shard speaks for all.  Also with hibernation off: others must know that it is up.
  if (allowed_ && context_.index == 0 && ++ticks_since_ping_ >= context_.config->heartbeat_ticks) {
    ticks_since_ping_ = 0;
    const bool running = context_.output->AllShardsRun();
    for (const StoreId store : context_.regions->Stores()) {
      if (running && store != context_.store) SendPing(store, TypeFor(replicapb::PING));
    }
  }
  QueueDependents(liveness_.Tick(context_.config->election_ticks));
  WakeQueued();
  VisitSleepers(now);
}

void Hibernation::QueueWake(Replica* replica) {
  if (!replica->peer->asleep() || std::exchange(replica->rest.wake_queued, true)) return;
  wake_queue_.push_back(replica->peer->region_id());
}

// A follower depends on its leader's store.  A leader may have lost its quorum, or have to catch a
// member up; followers go first, since their regions may be without a leader.
void Hibernation::QueueDependents(const std::vector<StoreId>& stores) {
  if (stores.empty()) return;
  const auto changed = [&](const metapb::Peer& member) {
    return std::ranges::binary_search(stores, StoreId(member.store_id()));
  };
  std::vector<Replica*> leaders;
  replicas_.ForEach([&](Replica* replica) {
    const Peer& peer = *replica->peer;
    if (!peer.asleep()) return;
    if (peer.IsLeader()) {
      if (std::ranges::any_of(peer.region().peers(), changed)) leaders.push_back(replica);
    } else if (peer.Leader() != nullptr && changed(*peer.Leader())) {
      PROBE("hibernation: a follower wakes because its leader's store stopped or returned");
      QueueWake(replica);
    }
  });
  for (Replica* leader : leaders) QueueWake(leader);
}

void Hibernation::WakeQueued() {
  // Elections that are begun faster than they end take the CPU from each other, and then none ends.
  // The rate never falls to zero, since the replicas that are awake may be so for their clients.
  const bool crowded = enabled() && replicas_.awake() > context_.ShareOf(kWakesPerSecond);
  const size_t rate = crowded ? kWakesPerSecond / 20 : kWakesPerSecond;
  for (size_t left = context_.PerTick(rate); left > 0 && !wake_queue_.empty();) {
    Replica* replica = replicas_.Find(wake_queue_.front());
    wake_queue_.pop_front();
    if (replica == nullptr || !replica->rest.wake_queued) continue;
    Wake(replica);
    --left;
  }
}

void Hibernation::VisitSleepers(MonotonicTime now) {
  const RaftStoreConfig& config = *context_.config;
  if (to_visit_.empty() && visits_.Due(now, config.region_heartbeat_interval)) {
    replicas_.ForEach([this](Replica* replica) {
      if (replica->peer->asleep()) to_visit_.push_back(replica->peer->region_id());
    });
  }
  for (size_t left = context_.PerTick(kVisitsPerSecond); left > 0 && !to_visit_.empty(); --left) {
    Replica* replica = replicas_.Find(to_visit_.back());
    to_visit_.pop_back();
    if (replica == nullptr || !replica->peer->asleep()) continue;
    const bool leads = replica->peer->IsLeader();
    if (now - replica->rest.since >= (leads ? 1 : 2) * config.max_sleep) {
      Wake(replica);
    } else if (leads && now - replica->reported.at >= config.region_heartbeat_interval / 2) {
      replica->peer->RequestHeartbeat();
      replicas_.MarkDirty(replica);
    }
  }
}

}  // namespace tikv::server
