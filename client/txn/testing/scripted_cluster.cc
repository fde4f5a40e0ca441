#include "client/txn/testing/scripted_cluster.h"

#include <google/protobuf/text_format.h>

#include <algorithm>

namespace tikv::client {
namespace {

template <class Keys>
std::string WithKeys(std::string name, const Keys& keys) {
  for (const auto& key : keys) {
    if constexpr (requires { key.key(); }) {
      name += " " + key.key();
    } else {
      name += " " + key;
    }
  }
  return name;
}

// Describes the request, and sets `out` to its success.
std::string Serve(const StoreRequest& in, StoreResponse* out) {
  const auto* field = StoreResponse::descriptor()->FindFieldByNumber(in.cmd_case());
  StoreResponse::GetReflection()->MutableMessage(out, field);
  if (in.has_get()) {
    out->mutable_get()->set_not_found(true);
    return "get " + in.get().key();
  }
  if (in.has_prewrite()) {
    const kvrpcpb::PrewriteRequest& r = in.prewrite();
    if (r.try_one_pc()) {
      out->mutable_prewrite()->set_one_pc_commit_ts(r.min_commit_ts());
    } else if (r.use_async_commit()) {
      out->mutable_prewrite()->set_min_commit_ts(r.min_commit_ts());
    }
    return WithKeys("prewrite", r.mutations());
  }
  if (in.has_pessimisticlock()) {
    for (int i = 0; i < in.pessimisticlock().mutations_size(); ++i) {
      out->mutable_pessimisticlock()->add_not_founds(true);
      out->mutable_pessimisticlock()->add_values("");
    }
    return WithKeys("lock", in.pessimisticlock().mutations());
  }
  if (in.has_batchget()) return WithKeys("get", in.batchget().keys());
  if (in.has_bufferbatchget()) return WithKeys("get-flushed", in.bufferbatchget().keys());
  if (in.has_scan()) return "scan " + in.scan().start_key() + ".." + in.scan().end_key();
  if (in.has_scanlock()) return "scan-locks " + in.scanlock().start_key();
  if (in.has_flush()) return WithKeys("flush", in.flush().mutations());
  if (in.has_commit()) return WithKeys("commit", in.commit().keys());
  if (in.has_batchrollback()) return WithKeys("rollback", in.batchrollback().keys());
  if (in.has_pessimisticrollback()) return WithKeys("unlock", in.pessimisticrollback().keys());
  if (in.has_resolvelock()) return WithKeys("resolve", in.resolvelock().keys());
  if (in.has_checktxnstatus()) return "status " + in.checktxnstatus().primary_key();
  if (in.has_checksecondarylocks()) return WithKeys("check", in.checksecondarylocks().keys());
  CHECK(in.has_txnheartbeat()) << in.ShortDebugString();
  return "heartbeat " + in.txnheartbeat().primary_lock();
}

}  // namespace

ScriptedCluster::Answer ScriptedCluster::Reply(const std::string& text) {
  StoreResponse response;
  CHECK(google::protobuf::TextFormat::ParseFromString(text, &response)) << text;
  return [response](const StoreRequest&) { return response; };
}

std::shared_ptr<AsyncTxn> ScriptedCluster::Begin(const TxnOptions& options,
                                                 const std::vector<std::string>& keys) {
  const auto txn = Wait<absl::StatusOr<std::shared_ptr<AsyncTxn>>>(
      [&](auto done) { AsyncTxn::Begin(&context_, options, done); });
  CHECK_OK(txn);
  for (const std::string& key : keys) CHECK_OK((*txn)->Put(key, "v"));
  return *txn;
}

absl::StatusOr<CommitResult> ScriptedCluster::Commit(const std::shared_ptr<AsyncTxn>& txn) {
  auto result = Wait<absl::StatusOr<CommitResult>>([&](auto done) { txn->Commit(done); });
  Settle();
  return result;
}

absl::Status ScriptedCluster::Lock(const std::shared_ptr<AsyncTxn>& txn,
                                   const std::vector<std::string>& keys) {
  absl::Status status = Wait<absl::Status>([&](auto done) { txn->LockKeys(keys, done); });
  Settle();
  return status;
}

uint64_t ScriptedCluster::NewTimestamp() {
  const auto ms = static_cast<uint64_t>(scheduler_.Now().nanos / 1'000'000);
  return newest_ts_ = std::max(newest_ts_ + 1, (kEpochMs + ms) << kLogicalBits);
}

std::vector<StoreRequest> ScriptedCluster::Sent(const std::string& description) const {
  std::vector<StoreRequest> found;
  for (size_t i = 0; i < log_.size(); ++i) {
    if (log_[i] == description) found.push_back(requests_[i]);
  }
  return found;
}

void ScriptedCluster::GetRegion(std::string key, bool before,
                                Callback<absl::StatusOr<PdRegion>> done) {
  size_t index = 0;
  for (const std::string& boundary : boundaries_) {
    index += before ? key.empty() || codec_.ToPd(boundary) < key : codec_.ToPd(boundary) <= key;
  }
  PdRegion found;
  found.region.set_id(index + 1);
  found.region.mutable_region_epoch()->set_version(boundaries_.size());
  if (index > 0) found.region.set_start_key(codec_.ToPd(boundaries_[index - 1]));
  if (index < boundaries_.size()) found.region.set_end_key(codec_.ToPd(boundaries_[index]));
  for (uint64_t store = 1; store <= 3; ++store) {
    metapb::Peer* peer = found.region.add_peers();
    peer->set_id(10 * found.region.id() + store);
    peer->set_store_id(store);
  }
  found.leader = found.region.peers(0);
  strand_->Post([found, done = std::move(done)]() mutable { std::move(done)(found); });
}

void ScriptedCluster::GetStore(uint64_t id, Callback<absl::StatusOr<metapb::Store>> done) {
  metapb::Store store;
  store.set_id(id);
  store.set_address(fmt::format("store-{}", id));
  metapb::StoreLabel* zone = store.add_labels();
  zone->set_key("zone");
  zone->set_value(fmt::format("z{}", id));
  std::move(done)(store);
}

void ScriptedCluster::Batched(const std::string&, BatchRequest request, std::chrono::milliseconds,
                              Callback<absl::StatusOr<BatchResponse>> done) {
  absl::StatusOr<StoreResponse> response = StoreResponse();
  const std::string description = Serve(request, &*response);
  log_.push_back(description);
  requests_.push_back(request);
  if (std::deque<Answer>& answers = once_[description]; !answers.empty()) {
    response = answers.front()(request);
    answers.pop_front();
  } else if (always_.contains(description)) {
    response = always_[description](request);
  }
  most_in_flight_ = std::max(most_in_flight_, ++in_flight_);
  strand_->PostAfter(std::chrono::milliseconds(1),
                     [this, response, done = std::move(done)]() mutable {
                       --in_flight_;
                       std::move(done)(std::move(response));
                     });
}

void ScriptedCluster::Next(Callback<absl::StatusOr<uint64_t>> done) {
  ++timestamps_fetched_;
  strand_->Post([this, done = std::move(done)]() mutable { std::move(done)(NewTimestamp()); });
}

}  // namespace tikv::client
