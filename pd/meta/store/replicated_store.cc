#include "pd/meta/store/replicated_store.h"

#include <absl/strings/numbers.h>

#include <algorithm>

#include "lib/base/bytes.h"
#include "lib/base/cluster_format.h"
#include "lib/base/status.h"
#include "pd/meta/errors.h"
#include "pd/meta/mvcc/checks.h"
#include "pd/meta/mvcc/view.h"
#include "pd/meta/replica/snapshot_file.h"

namespace tikv::pd::meta {
namespace {

constexpr std::string_view kClusterIdKey = "/pd/cluster_id";

etcdserverpb::Compare ToProtoCompare(Compare c) {
  etcdserverpb::Compare out;
  out.set_key(std::move(c.key));
  out.set_result(etcdserverpb::Compare::EQUAL);
  switch (c.target) {
    case Compare::Target::kVersion:
      out.set_target(etcdserverpb::Compare::VERSION);
      out.set_version(c.number);
      break;
    case Compare::Target::kModRevision:
      out.set_target(etcdserverpb::Compare::MOD);
      out.set_mod_revision(c.number);
      break;
    case Compare::Target::kValue:
      out.set_target(etcdserverpb::Compare::VALUE);
      out.set_value(std::move(c.value));
      break;
  }
  return out;
}

void ToProtoOp(Op op, etcdserverpb::RequestOp* out) {
  if (op.kind == Op::Kind::kPut) {
    auto* put = out->mutable_request_put();
    put->set_key(std::move(op.range.key));
    put->set_value(std::move(op.value));
    put->set_lease(op.lease);
  } else {
    auto* del = out->mutable_request_delete_range();
    del->set_key(std::move(op.range.key));
    del->set_range_end(std::move(op.range.end));
  }
}

etcdserverpb::TxnRequest ToProtoTxn(Txn txn) {
  etcdserverpb::TxnRequest request;
  for (Compare& c : txn.when) *request.add_compare() = ToProtoCompare(std::move(c));
  for (Op& op : txn.then) ToProtoOp(std::move(op), request.add_success());
  return request;
}

TxnResult ToResult(const Response& answer) {
  if (const auto* deletion = std::get_if<etcdserverpb::DeleteRangeResponse>(&answer)) {
    return {true, deletion->header().revision(), deletion->deleted()};
  }
  const auto& response = std::get<etcdserverpb::TxnResponse>(answer);
  TxnResult result{response.succeeded(), response.header().revision(), 0};
  for (const auto& r : response.responses()) {
    if (r.has_response_delete_range()) result.deleted += r.response_delete_range().deleted();
  }
  return result;
}

absl::StatusOr<RangeResult> ReadKeys(const StateMachine& machine, const KeySelector& range,
                                     const RangeOptions& options, WorkBudget* budget) {
  StateMachine::ReadView view = machine.TakeSnapshot();
  ASSIGN_OR_RETURN(int64_t revision, view.Resolve(options.revision));
  const size_t limit = options.limit > 0 ? static_cast<size_t>(options.limit) : SIZE_MAX;
  RangeResult result;
  result.revision = view.revision;
  RETURN_IF_ERROR(View(*view.snapshot, revision, budget).Collect(range, false, [&](KeyValue kv) {
    ++result.count;
    result.more = result.kvs.size() == limit;
    if (!result.more) result.kvs.push_back(std::move(kv));
    return !result.more;
  }));
  return result;
}

// By the members' stored attributes, which may predate this process.
int NewestAnnouncedFormat(MetaStore* store) {
  const auto found =
      store->RangeLocal(KeySelector::Prefix(KeyRoot(store->cluster_id()) + "member/"));
  int newest = 0;
  if (!found.ok()) return newest;
  for (const KeyValue& kv : found->kvs) {
    if (kv.key.ends_with("git_hash")) newest = std::max(newest, FormatOfMember(kv.value));
  }
  return newest;
}

// A watch of PD's own parts; takes whatever comes.
class CallbackSink : public WatchSink {
 public:
  CallbackSink(bool prev_kv, std::function<void(WatchBatch)> sink)
      : prev_kv_(prev_kv), sink_(std::move(sink)) {}
  void OnCreated(int64_t) override {}
  bool OnEvents(int64_t revision, const std::vector<Event>& events) override {
    WatchBatch batch{revision, events, 0};
    for (Event& event : batch.events) event.has_prev = event.has_prev && prev_kv_;
    sink_(std::move(batch));
    return true;
  }
  void OnCompacted(int64_t compact_revision) override {
    sink_({.compact_revision = compact_revision});
  }

 private:
  const bool prev_kv_;
  const std::function<void(WatchBatch)> sink_;
};

class HubHandle : public WatchHandle {
 public:
  HubHandle(WatchHub* hub, WatchHub::WatchId id) : hub_(hub), id_(id) {}
  ~HubHandle() override { hub_->Remove(id_); }

 private:
  WatchHub* const hub_;
  const WatchHub::WatchId id_;
};

}  // namespace

ReplicatedStore::ReplicatedStore(StoreOptions options, StoreDeps deps)
    : options_(std::move(options)), deps_(std::move(deps)), random_(0) {}

ReplicatedStore::~ReplicatedStore() = default;

absl::StatusOr<std::unique_ptr<ReplicatedStore>> ReplicatedStore::Create(StoreOptions options,
                                                                         StoreDeps deps,
                                                                         uint64_t seed) {
  const Identity& identity = *deps.storage->identity();
  options.replica.member_id = identity.member_id;
  options.replica.raft_cluster_id = identity.raft_cluster_id;
  for (const auto& member : identity.members) {
    if (member.id() != identity.member_id) options.replica.first_known.push_back(member.id());
  }
  std::unique_ptr<ReplicatedStore> store(new ReplicatedStore(std::move(options), std::move(deps)));
  store->random_ = Random(seed, "meta-store");
  Storage& storage = *store->deps_.storage;
  store->hub_ = std::make_unique<WatchHub>(storage.machine(), store->deps_.watch_strand);
  ReplicaDeps replica_deps;
  replica_deps.clock = store->deps_.clock;
  replica_deps.strand = store->deps_.strand;
  replica_deps.fs = store->deps_.fs;
  replica_deps.timings = store->deps_.timings;
  replica_deps.engine = storage.engine();
  replica_deps.log = storage.log();
  replica_deps.machine = storage.machine();
  replica_deps.hub = store->hub_.get();
  replica_deps.transport = store->deps_.transport;
  replica_deps.events = store.get();
  replica_deps.observer = store->deps_.observer;
  ASSIGN_OR_RETURN(store->replica_, Replica::Create(store->options_.replica, replica_deps, seed));
  store->requests_ = std::make_unique<ClientRequests>(store->replica_.get(), store->deps_.strand,
                                                      store->deps_.pool, &store->cluster_format_);
  store->LoadClusterId();
  RETURN_IF_ERROR(store->LoadFormat());
  PeerUrls peers;
  for (const auto& member : storage.identity()->members) {
    if (member.id() == storage.identity()->member_id) continue;
    peers[member.id()].assign(member.peerurls().begin(), member.peerurls().end());
  }
  store->deps_.transport->SetPeers(peers);
  return store;
}

void ReplicatedStore::Start() {
  replica_->Start();
  deps_.strand->PostAfter(std::chrono::milliseconds(100), [this] { OnTimer(); });
}

void ReplicatedStore::Follow(std::string path, std::function<void()> changed) {
  followed_path_ = std::move(path);
  on_followed_change_ = std::move(changed);
}

void ReplicatedStore::FillHeader(etcdserverpb::ResponseHeader* header) const {
  header->set_cluster_id(options_.replica.raft_cluster_id);
  header->set_member_id(options_.replica.member_id);
  header->set_raft_term(replica_->view().term.load(std::memory_order_acquire));
  if (header->revision() == 0) header->set_revision(revision());
}

// --- Data ---------------------------------------------------------------------------------------

absl::StatusOr<RangeResult> ReplicatedStore::RangeLocal(const KeySelector& range,
                                                        const RangeOptions& options) {
  return ReadKeys(machine(), range, options, /*budget=*/nullptr);
}

void ReplicatedStore::Range(KeySelector range, RangeOptions options,
                            Callback<absl::StatusOr<RangeResult>> done) {
  replica_->Linearize([this, range = std::move(range), options,
                       done = std::move(done)](absl::Status status) mutable {
    if (!status.ok()) return std::move(done)(std::move(status));
    const auto read = [this, range, options](WorkBudget* budget) {
      return ReadKeys(machine(), range, options, budget);
    };
    requests_->Read<RangeResult>({options.tenant}, range.key.size() + range.end.size(), read,
                                 std::move(done));
  });
}

void ReplicatedStore::Commit(Txn txn, Callback<absl::StatusOr<TxnResult>> done) {
  const uint64_t term = txn.leader_term;
  const Client client{txn.tenant};
  const bool lone_deletion =
      txn.when.empty() && txn.then.size() == 1 && txn.then[0].kind == Op::Kind::kDelete;
  etcdserverpb::TxnRequest request = ToProtoTxn(std::move(txn));
  constexpr int kMaxOwnOps = 16'384;  // A whole access table is replaced at once.
  absl::Status bad = term == 0 ? CheckTxn(request) : CheckTxn(request, kMaxOwnOps);
  if (!bad.ok()) return std::move(done)(std::move(bad));
  auto answer = [this, begun = deps_.clock->Now(),
                 done = std::move(done)](absl::StatusOr<Response> response) mutable {
    deps_.timings->OnCommitted(response.ok(), deps_.clock->Now() - begun);
    if (!response.ok()) return std::move(done)(response.status());
    std::move(done)(ToResult(*response));
  };
  if (term != 0) return replica_->Submit(CommandType::kTxn, request, term, std::move(answer));
  if (!lone_deletion)
    return requests_->Change(client, CommandType::kTxn, request, std::move(answer));
  requests_->Change(client, CommandType::kDeleteRange, request.success(0).request_delete_range(),
                    std::move(answer));
}

std::unique_ptr<WatchHandle> ReplicatedStore::Watch(WatchOptions options,
                                                    std::function<void(WatchBatch)> sink) {
  const WatchHub::WatchId id =
      hub_->Add(std::move(options.range), options.start_revision,
                std::make_shared<CallbackSink>(options.prev_kv, std::move(sink)));
  return std::make_unique<HubHandle>(hub_.get(), id);
}

int64_t ReplicatedStore::revision() const { return deps_.storage->machine()->revision(); }

// --- Leadership ---------------------------------------------------------------------------------

bool ReplicatedStore::IsLeader() const {
  return announced_term_.load(std::memory_order_acquire) != 0 &&
         replica_->view().HoldsLease(deps_.clock);
}

uint64_t ReplicatedStore::leader_term() const {
  return announced_term_.load(std::memory_order_acquire);
}

MonotonicTime ReplicatedStore::lease_expiry() const {
  return {replica_->view().lease_expiry.load(std::memory_order_acquire)};
}

void ReplicatedStore::AddLeaderListener(LeaderListener* listener) {
  deps_.strand->Post([this, listener] {
    listeners_.push_back(listener);
    if (const uint64_t term = announced_term_; term != 0) listener->OnBecomeLeader(term);
  });
}

void ReplicatedStore::TransferLeader(MemberId to, Callback<absl::Status> done) {
  replica_->TransferLeader(to, std::move(done));
}

void ReplicatedStore::Resign(Callback<absl::Status> done) {
  replica_->TransferLeader(std::nullopt, std::move(done));
}

void ReplicatedStore::OnBecomeLeader(uint64_t term) {
  next_priority_check_ = deps_.clock->Now() + options_.priority_check_interval;
  cluster_id() == 0 ? ChooseClusterId(term) : Announce(term);
}

void ReplicatedStore::Announce(uint64_t term) {
  announced_term_.store(term, std::memory_order_release);
  for (LeaderListener* listener : listeners_) listener->OnBecomeLeader(term);
}

void ReplicatedStore::OnLoseLeadership(uint64_t term) {
  if (announced_term_.exchange(0) == 0) return;
  for (LeaderListener* listener : listeners_) listener->OnLoseLeadership(term);
}

void ReplicatedStore::OnLeaderChanged(uint64_t) { Introduce(); }

// Seconds in the upper half, randomness in the lower: unique enough among clusters, and rising.
void ReplicatedStore::ChooseClusterId(uint64_t term) {
  const auto try_again = [this, term] {
    deps_.strand->PostAfter(std::chrono::milliseconds(100), [this, term] {
      if (replica_->view().leader_term == term) OnBecomeLeader(term);
    });
  };
  if (options_.await_recovery) return try_again();
  if (!AcceptClusterId(0)) return;
  const auto seconds = static_cast<uint64_t>(deps_.clock->Wall().seconds());
  std::string value;
  PutBig64(&value, (seconds << 32) | (random_.Next() & 0xffffffff));
  Txn txn;
  txn.when.push_back(Compare::Missing(std::string(kClusterIdKey)));
  txn.then.push_back(Op::Put(std::string(kClusterIdKey), std::move(value)));
  const etcdserverpb::TxnRequest request = ToProtoTxn(std::move(txn));
  replica_->Submit(CommandType::kTxn, request, term,
                   [this, term, try_again](absl::StatusOr<Response> response) {
                     if (replica_->view().leader_term != term) return;
                     if (response.ok()) return Announce(term);
                     // A disk that stands still for seconds must not keep us from serving for good.
                     try_again();
                   });
}

uint64_t ReadClusterId(const StateMachine& machine) {
  const StateMachine::ReadView view = machine.TakeSnapshot();
  const auto kv = View(*view.snapshot, view.revision).Get(kClusterIdKey).value_or(std::nullopt);
  return kv && kv->value.size() == 8 ? GetBig64(kv->value) : 0;
}

void ReplicatedStore::LoadClusterId() {
  const uint64_t id = ReadClusterId(machine());
  if (id == 0 || (cluster_id() == 0 && !AcceptClusterId(id))) return;
  cluster_id_.store(id, std::memory_order_release);
}

absl::Status ReplicatedStore::LoadFormat() {
  if (cluster_id() == 0) return absl::OkStatus();
  ASSIGN_OR_RETURN(
      const RangeResult found,
      RangeLocal(KeySelector::Single(KeyRoot(cluster_id()) + kClusterFormatRecord), {}));
  int format = 0;
  // The leader reports a damaged record, which can be repaired only while the members run.
  if (found.kvs.empty() || !absl::SimpleAtoi(found.kvs[0].value, &format)) return absl::OkStatus();
  // A format that no member has announced is damage too: an etcd client has written it.
  if (format > kCurrentFormat && format > NewestAnnouncedFormat(this)) return absl::OkStatus();
  RETURN_IF_ERROR(CheckServerFormat("this pd-server", kCurrentFormat, format));
  cluster_format_ = format;
  return format > kLegacyFormat ? LockOutLegacyRelease(&engine()) : absl::OkStatus();
}

bool ReplicatedStore::AcceptClusterId(uint64_t id) {
  const absl::Status status =
      deps_.check_cluster_id ? deps_.check_cluster_id(id) : absl::OkStatus();
  if (!status.ok()) deps_.on_fatal(status);
  return status.ok();
}

void ReplicatedStore::OnApplied(const std::vector<Event>& events) {
  for (const Event& event : events) {
    if (event.kv.key != kClusterIdKey) continue;
    LoadClusterId();
    PutAttributes();
  }
  const auto followed = [prefix = KeyRoot(cluster_id()) + followed_path_](const Event& e) {
    return e.kv.key == kClusterIdKey || e.kv.key.starts_with(prefix);
  };
  if (std::ranges::any_of(events, followed)) on_followed_change_();
  const auto sets_format = [](const Event& e) { return e.kv.key.ends_with(kClusterFormatRecord); };
  if (std::ranges::none_of(events, sets_format)) return;
  if (const absl::Status s = LoadFormat(); !s.ok()) OnFailed(s);
}

void ReplicatedStore::OnReplaced() { on_followed_change_(); }

void ReplicatedStore::OnMembersChanged() {
  LoadClusterId();  // It may have come with a snapshot.
  if (const absl::Status s = LoadFormat(); !s.ok()) return OnFailed(s);
  Introduce();
}

void ReplicatedStore::OnFailed(const absl::Status& status) { deps_.on_fatal(status); }

void ReplicatedStore::OnRemoved() {
  // Late enough for the answer to whoever asked for it here.
  deps_.strand->PostAfter(std::chrono::milliseconds(500), [this] {
    deps_.on_fatal(
        FailedPrecondition("member {:x} was removed from the cluster; empty its data directory "
                           "before it joins again",
                           options_.replica.member_id));
  });
}

}  // namespace tikv::pd::meta
