#include "pd/node/force_guard.h"

#include <algorithm>

#include "lib/base/await.h"
#include "lib/base/status.h"
#include "lib/rpc/members_only.h"
#include "lib/rpc/stream_client.h"
#include "lib/rpc/typed.h"
#include "pd/cluster/forced_records.h"
#include "pd/meta/replica/peer_transport.h"

namespace tikv::pd {
namespace {

using PeerView = etcdserverpb::MemberListResponse;

// Several rounds, because members that were started together may not be listening yet.
constexpr int kAskRounds = 3;
constexpr std::chrono::milliseconds kAskPause{500};
constexpr std::chrono::milliseconds kAskTimeout{1'500};

// Sent in place of a revision by a member that is itself deciding whether to force.
constexpr int64_t kAboutToForce = -1;

// Hands over the one message of a stream, or its error.
class SingleAnswer : public rpc::ClientStreamHandler {
 public:
  explicit SingleAnswer(Callback<absl::StatusOr<std::string>> done) : done_(std::move(done)) {}
  void OnMessage(std::string_view message) override { bytes_ = message; }
  void OnClosed(const absl::Status& status) override {
    status.ok() ? std::move(done_)(std::move(bytes_)) : std::move(done_)(status);
  }

 private:
  Callback<absl::StatusOr<std::string>> done_;
  std::string bytes_;
};

// The member list of `peer`. PermissionDenied when it runs but refuses to talk; Unavailable when it
// does not answer, or somebody else has its URL. (gRPC's channels hide why a connection failed.)
absl::StatusOr<PeerView> AskPeer(rpc::StreamClient* client, const etcdserverpb::Member& peer,
                                 uint64_t raft_cluster_id) {
  absl::Status failure = Unavailable("no answer");
  for (const std::string& url : peer.peerurls()) {
    std::shared_ptr<rpc::OutgoingStream> stream;
    const auto bytes = Await<absl::StatusOr<std::string>>([&](auto done) {
      stream = client->Open(url, meta::kPeerMembersPath, {.timeout = kAskTimeout},
                            std::make_unique<SingleAnswer>(std::move(done)));
      stream->Send("");
      stream->HalfClose();
    });
    PeerView view;
    if (bytes.ok() && view.ParseFromString(*bytes) && view.header().member_id() == peer.id() &&
        view.header().cluster_id() == raft_cluster_id) {
      return view;
    }
    if (absl::IsPermissionDenied(bytes.status()) || rpc::IsTlsFailure(bytes.status())) {
      failure = absl::PermissionDeniedError(bytes.status().message());
    }
  }
  return failure;
}

// A member that has not received any state yet lists nobody.
bool HasDropped(const PeerView& view, uint64_t id) {
  return !view.members().empty() &&
         std::none_of(view.members().begin(), view.members().end(),
                      [id](const etcdserverpb::Member& member) { return member.id() == id; });
}

std::vector<etcdserverpb::Member> KnownMembers(meta::Storage* storage) {
  std::vector<etcdserverpb::Member> members;
  for (const auto& [id, member] : storage->machine()->members()) members.push_back(member);
  return members.empty() ? storage->identity()->members : members;
}

}  // namespace

ForceGuard::ForceGuard(const NodeConfig& config, FileSystem* fs, Executor* timers,
                       rpc::TlsFiles tls)
    : config_(config),
      fs_(fs),
      timers_(timers),
      tls_(std::move(tls)),
      marker_(JoinPath(config.data_dir, "force-new-cluster.done")) {}

absl::StatusOr<std::string> ForceGuard::Apply(meta::Storage* storage, Clock* clock,
                                              uint64_t nonce) {
  const bool marked = fs_->Exists(marker_);
  if (!config_.force_new_cluster) {
    if (marked) RETURN_IF_ERROR(fs_->Remove(marker_));
    return "";
  }
  const auto ignored = [](std::string_view reason) {
    return fmt::format("force-new-cluster is IGNORED because {}; remove the setting", reason);
  };
  if (marked) {
    return fmt::format("{}. To force again, first start once without it, or delete {}",
                       ignored("it was already set at the previous start"), marker_);
  }
  if (!storage->identity()) {
    RETURN_IF_ERROR(Mark());
    return ignored("the data directory is empty");
  }
  RETURN_IF_ERROR(AnswerPeers(*storage->identity()));
  Objection objection = AskPeers(storage);
  for (int round = 1; round < kAskRounds && objection.reason.empty(); ++round) {
    Await<bool>(
        [this](auto done) { timers_->PostAfter(kAskPause, [done]() mutable { done(true); }); });
    objection = AskPeers(storage);
  }
  if (!objection.reason.empty()) {
    if (objection.cluster_lives) RETURN_IF_ERROR(Mark());
    return ignored(objection.reason);
  }
  // In this order: after a crash in between, the member is alone and forcing again does no harm.
  RETURN_IF_ERROR(storage->ForceNewCluster("/pd/", [&](const meta::Storage::Records& records) {
    return ForcedRecords(records, clock->Wall().millis(), nonce);
  }));
  RETURN_IF_ERROR(Mark());
  return "force-new-cluster made this member the only one of its cluster; remove the setting. The "
         "global barrier force-new-cluster holds GC for a day";
}

// Each member listens before it asks, so of two that start together at least one sees the other.
absl::Status ForceGuard::AnswerPeers(const meta::Identity& self) {
  rpc::ServerOptions options;
  options.tls = tls_;
  options.loops = 1;
  options.thread_name = "pd-force";
  server_ = std::make_unique<rpc::Server>(options);
  PeerView view;
  view.mutable_header()->set_cluster_id(self.raft_cluster_id);
  view.mutable_header()->set_member_id(self.member_id);
  view.mutable_header()->set_revision(kAboutToForce);
  server_->RegisterUnary(
      std::string(meta::kPeerMembersPath),
      [bytes = view.SerializeAsString()](rpc::UnaryCall&, rpc::RawResponder responder) {
        responder.Reply(bytes);
      });
  rpc::RestrictToMembers(server_.get(), "/", config_.security.member_cn);
  for (const std::string& url : SplitCommas(config_.peer_urls)) {
    RETURN_IF_ERROR(server_->Listen(HostPort(url)).status());
  }
  return absl::OkStatus();
}

ForceGuard::Objection ForceGuard::AskPeers(meta::Storage* storage) const {
  const meta::Identity& self = *storage->identity();
  rpc::Http2StreamClient client({.tls = tls_, .thread_name = "pd-force-ask"});
  size_t voters = 0, reachable = 0, answers = 0;
  std::string rival;
  for (const etcdserverpb::Member& member : KnownMembers(storage)) {
    voters += !member.islearner();
    if (member.id() != self.member_id) {
      const absl::StatusOr<PeerView> view = AskPeer(&client, member, self.raft_cluster_id);
      if (absl::IsPermissionDenied(view.status())) {
        return {fmt::format("member {} is running but cannot be asked ({})", member.name(),
                            Message(view.status())),
                true};
      }
      if (!view.ok()) continue;
      if (HasDropped(*view, self.member_id)) {
        return {fmt::format("member {} continues the cluster without this one", member.name()),
                true};
      }
      if (view->header().revision() == kAboutToForce) {
        rival = fmt::format("member {} is starting with it too", member.name());
      }
      ++answers;
    }
    reachable += !member.islearner();
  }
  if (answers > 0 && 2 * reachable > voters) {
    return {fmt::format("{} of {} members are running, which is a quorum", reachable, voters),
            true};
  }
  return {rival, false};
}

absl::Status ForceGuard::Mark() const {
  return WriteFileAtomic(fs_, marker_, "While this file exists, force-new-cluster is ignored.\n");
}

}  // namespace tikv::pd
