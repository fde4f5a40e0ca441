#include "lib/sim/network.h"

#include "lib/base/check.h"
#include "lib/sim/network_state.h"

namespace tikv::sim {

// --- Links

NetworkState::Link& NetworkState::LinkOf(const Machine* from, const Machine* to) {
  const size_t needed = std::max(from->number(), to->number()) + 1;
  if (links.size() < needed) {
    links.resize(needed);
    for (std::vector<Link>& row : links) row.resize(needed, Link{.quality = quality});
  }
  return links[from->number()][to->number()];
}

MonotonicTime NetworkState::Occupy(const Machine* from, const Machine* to, size_t size) {
  Link& link = LinkOf(from, to);
  const MonotonicTime now = scheduler->Now();
  if (link.quality.bytes_per_second == 0) return now;
  const double rate = static_cast<double>(link.quality.bytes_per_second);
  const auto nanos = static_cast<int64_t>(static_cast<double>(size) / rate * 1e9);
  link.busy_until = std::max(link.busy_until, now) + Duration(nanos);
  return link.busy_until;
}

Duration NetworkState::DrawDelay(const LinkQuality& q) {
  Duration delay = q.delay + Draw(Duration(0), q.jitter);
  if (q.slow_one_in > 0 && random.OneIn(q.slow_one_in)) delay += Draw(Duration(0), q.slow_delay);
  return delay;
}

Executor* NetworkState::StrandOf(Machine* machine) {
  if (hosts.size() <= machine->number()) hosts.resize(machine->number() + 1);
  Host& host = hosts[machine->number()];
  if (!std::exchange(host.watched, true)) {
    machine->OnKill([state = weak_from_this(), machine] {
      if (const auto self = state.lock()) self->OnKill(machine);
    });
  }
  if (host.strand == nullptr) host.strand = machine->NewStrand("rpc");
  return host.strand.get();
}

std::vector<std::shared_ptr<Flow>> NetworkState::FlowsOf(const Machine* machine,
                                                         const Machine* peer) const {
  std::vector<std::shared_ptr<Flow>> found;
  for (const auto& [id, flow] : flows) {
    for (int side = 0; side < 2; ++side) {
      if (flow->ends[side].machine != machine) continue;
      if (peer != nullptr && flow->ends[1 - side].machine != peer) continue;
      found.push_back(flow);
      break;
    }
  }
  return found;
}

void NetworkState::BreakLater(const std::shared_ptr<Flow>& flow, int side, MonotonicTime at,
                              absl::Status why) {
  if (flow->ends[side].over) return;
  scheduler->PostAt(StrandOf(flow->ends[side].machine), at,
                    [flow, side, why = std::move(why)] { flow->Break(side, why); });
}

void NetworkState::BreakEnds(Machine* at, Machine* peer, bool attentive) {
  for (const std::shared_ptr<Flow>& flow : FlowsOf(at, peer)) {
    if (flow->attentive != attentive) continue;
    for (int side = 0; side < 2; ++side) {
      if (flow->ends[side].machine == at) BreakLater(flow, side, scheduler->Now());
    }
  }
}

// Its handlers die with the process; the kernel closes its sockets.
void NetworkState::OnKill(Machine* machine) {
  std::erase_if(listeners, [&](const auto& l) { return l.second.machine == machine; });
  for (const std::shared_ptr<Flow>& flow : FlowsOf(machine, nullptr)) {
    for (int side = 0; side < 2; ++side) {
      FlowEnd& end = flow->ends[side];
      if (end.machine != machine || end.over) continue;
      flow->Transmit(1 - side, {.kind = Packet::Kind::kClose,
                                .status = Unavailable("connection reset by {}", machine->name())});
      flow->End(side);
    }
  }
  hosts[machine->number()].strand.reset();
}
// --- Network

Network::Network(Scheduler* scheduler, Random random, NetworkTimeouts timeouts)
    : state_(std::make_shared<NetworkState>(scheduler, random, timeouts)) {}

Network::~Network() {
  const std::map<uint64_t, std::shared_ptr<Flow>> flows = state_->flows;
  for (const auto& [id, flow] : flows) {  // Handlers hold their streams: somebody has to let go.
    for (int side = 0; side < 2; ++side) flow->End(side);
  }
}

Executor* Network::StrandOf(Machine* machine) { return state_->StrandOf(machine); }

void Network::Listen(Machine* machine, const std::string& address, NetworkService* service) {
  const bool inserted =
      state_->listeners.try_emplace(address, NetworkState::Listener{machine, service}).second;
  CHECK(inserted) << address << " is in use";
  state_->StrandOf(machine);
}

void Network::SetChecked(std::string path) { state_->checked_paths.insert(std::move(path)); }
void Network::SetLoose(std::string path) { state_->loose_paths.insert(std::move(path)); }
void Network::SetAttentive(std::string path) { state_->attentive_paths.insert(std::move(path)); }

void Network::StopListening(const std::string& address) { state_->listeners.erase(address); }

Stream Network::Open(Machine* from, const std::string& address, StreamHead head,
                     std::unique_ptr<StreamHandler> handler) {
  Executor* strand = StrandOf(from);
  auto flow = std::make_shared<Flow>();
  flow->network = state_.get();
  flow->id = ++state_->last_flow;
  flow->head = std::move(head);
  flow->loose = state_->loose_paths.contains(flow->head.path);
  flow->checked = state_->checked_paths.contains(flow->head.path);
  flow->attentive = state_->attentive_paths.contains(flow->head.path);
  flow->ends[0].machine = from;
  flow->ends[0].life = from->life();
  flow->ends[0].handler = std::move(handler);
  state_->flows.emplace(flow->id, flow);

  FlowEnd& server = flow->ends[1];
  const auto listener = state_->listeners.find(address);
  if (listener == state_->listeners.end()) {
    server.machine = &state_->cables;
    server.over = true;
    const Duration round_trip = 2 * state_->quality.delay;
    state_->scheduler->PostAt(strand, state_->scheduler->Now() + round_trip, [flow, address] {
      flow->Break(0, Unavailable("{}: connection refused", address));
    });
    return Stream(flow, 0);
  }
  server.machine = listener->second.machine;
  server.life = server.machine->life();
  flow->service = listener->second.service;
  flow->Send(0, {.kind = Packet::Kind::kOpen});
  if (state_->IsCut(from, server.machine) || state_->IsCut(server.machine, from)) {
    const MonotonicTime at = state_->scheduler->Now() + state_->timeouts.connect;
    state_->scheduler->PostAt(strand, at, [flow, address] {
      if (flow->ends[1].handler != nullptr || flow->ends[1].over) return;
      flow->End(1);  // Nothing of it ever gets there.
      flow->Break(0, Unavailable("{}: no connection in time", address));
    });
  }
  return Stream(flow, 0);
}

// --- Faults

void Network::SetQuality(const LinkQuality& quality) {
  state_->quality = quality;
  for (auto& row : state_->links) {
    for (NetworkState::Link& link : row) link.quality = quality;
  }
}

void Network::SetQuality(Machine* from, Machine* to, const LinkQuality& quality) {
  state_->LinkOf(from, to).quality = quality;
}

void Network::Cut(Machine* from, Machine* to) {
  const uint64_t cut = ++state_->last_cut;
  state_->LinkOf(from, to).cut = cut;
  for (Machine* at : {from, to}) {
    Machine* other = at == from ? to : from;
    for (const bool attentive : {false, true}) {
      const MonotonicTime noticed = state_->scheduler->Now() + state_->DrawKeepalive(attentive);
      state_->scheduler->PostAt(state_->strand.get(), noticed,
                                [state = state_.get(), from, to, at, other, cut, attentive] {
                                  if (state->LinkOf(from, to).cut != cut) return;
                                  state->BreakEnds(at, other, attentive);
                                });
    }
  }
}

void Network::Heal(Machine* from, Machine* to) {
  state_->LinkOf(from, to).cut = 0;
  for (const std::shared_ptr<Flow>& flow : state_->FlowsOf(from, to)) {
    for (int side = 0; side < 2; ++side) {
      if (std::exchange(flow->ends[side].stalled, false)) flow->Schedule(side);
    }
  }
}

void Network::HealAll() {
  for (auto& row : state_->links) {
    for (NetworkState::Link& link : row) link.cut = 0;
  }
  for (const auto& [id, flow] : state_->flows) {
    for (int side = 0; side < 2; ++side) {
      if (std::exchange(flow->ends[side].stalled, false)) flow->Schedule(side);
    }
  }
}

bool Network::IsCut(Machine* from, Machine* to) const { return state_->IsCut(from, to); }

void Network::Forget(Machine* a, Machine* b) {
  for (const std::shared_ptr<Flow>& flow : state_->FlowsOf(a, b)) {
    flow->forgotten = true;
    for (int side = 0; side < 2; ++side) {
      state_->BreakLater(flow, side,
                         state_->scheduler->Now() + state_->DrawKeepalive(flow->attentive));
    }
  }
}

void Network::Unplug(Machine* machine) {
  for (const std::shared_ptr<Flow>& flow : state_->FlowsOf(machine, nullptr)) {
    for (int side = 0; side < 2; ++side) {
      if (flow->ends[side].machine != machine) continue;
      flow->End(side);
      const Duration noticed = state_->DrawKeepalive(flow->attentive);
      state_->BreakLater(flow, 1 - side, state_->scheduler->Now() + noticed);
    }
  }
}

uint64_t Network::messages() const { return state_->messages; }
uint64_t Network::bytes() const { return state_->bytes; }
size_t Network::open_streams() const { return state_->flows.size(); }
size_t Network::waiting_bytes() const {
  size_t bytes = 0;
  for (const auto& [id, flow] : state_->flows) {
    for (const FlowEnd& end : flow->ends) bytes += end.inbox_bytes;
  }
  return bytes;
}

}  // namespace tikv::sim
