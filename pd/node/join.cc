#include "pd/node/join.h"

#include "lib/base/status.h"
#include "lib/rpc/typed.h"
#include "pd/meta/replica/peer_transport.h"

namespace tikv::pd {
namespace {

using etcdserverpb::MemberAddResponse;
using etcdserverpb::MemberListResponse;
using std::chrono::milliseconds;

constexpr milliseconds kProbeTimeout{700};
constexpr milliseconds kCallTimeout{3'000};
constexpr milliseconds kAddTimeout{10'000};
// The cluster may just be electing a leader or changing another member.
constexpr int kJoinAttempts = 20;
constexpr milliseconds kJoinRetry{500};

// A member tells its client URLs when it first runs.
bool HasStarted(const etcdserverpb::Member& member) { return member.clienturls_size() > 0; }

bool SharesUrl(const google::protobuf::RepeatedPtrField<std::string>& a,
               const std::vector<std::string>& b) {
  return std::any_of(a.begin(), a.end(), [&](const std::string& url) {
    return std::find(b.begin(), b.end(), url) != b.end();
  });
}

absl::Status CheckNotSeenBefore(const MemberListResponse& list, uint64_t id,
                                const std::string& name) {
  for (const etcdserverpb::Member& member : list.members()) {
    if (member.id() == id && HasStarted(member)) {
      return FailedPrecondition(
          "member {} has started before and its data is missing; remove it from the cluster and "
          "start it with --join",
          name);
    }
  }
  return absl::OkStatus();
}

// The id under which the cluster expects us already; 0: it does not know us.
absl::StatusOr<uint64_t> FindOurselves(const MemberListResponse& list, const NodeConfig& config) {
  const std::vector<std::string> peers = SplitCommas(config.advertise_peer_urls);
  const std::vector<std::string> clients = SplitCommas(config.advertise_client_urls);
  for (const etcdserverpb::Member& member : list.members()) {
    if (member.name() == config.name && HasStarted(member)) {
      return FailedPrecondition(
          "missing data or join a duplicated pd: the cluster has a member {}; if this is that "
          "member, put its own folder in place of the new {}/meta, or remove the member from the "
          "cluster first",
          config.name, config.data_dir);
    }
  }
  for (const etcdserverpb::Member& member : list.members()) {
    if (!HasStarted(member)) {
      // Taken up by a start of ours that was cut short?
      if (SharesUrl(member.peerurls(), peers)) return member.id();
      return FailedPrecondition("there is a member {} that has not joined successfully",
                                member.id());
    }
    if (SharesUrl(member.clienturls(), clients)) {
      return FailedPrecondition("advertise-client-urls {} are used by member {} already",
                                config.advertise_client_urls, member.name());
    }
  }
  return 0;
}

meta::Identity MakeIdentity(
    uint64_t id, const etcdserverpb::ResponseHeader& header,
    const google::protobuf::RepeatedPtrField<etcdserverpb::Member>& members) {
  return {id, header.cluster_id(), {members.begin(), members.end()}};
}

// What all of the first members compute alike.
absl::StatusOr<meta::Identity> FirstIdentity(const NodeConfig& config) {
  ASSIGN_OR_RETURN(std::vector<InitialMember> initial, ParseInitialCluster(config.initial_cluster));
  meta::Identity identity;
  for (const InitialMember& first : initial) {
    etcdserverpb::Member& member = identity.members.emplace_back();
    member.set_id(meta::MemberIdOf(first.name, first.peer_urls, config.initial_cluster_token));
    member.set_name(first.name);
    for (const std::string& url : first.peer_urls) member.add_peerurls(url);
    if (first.name == config.name) identity.member_id = member.id();
  }
  // One that is alone need not tell anybody first; several must begin with the same state.
  if (identity.members.size() == 1) {
    for (const std::string& url : SplitCommas(config.advertise_client_urls)) {
      identity.members[0].add_clienturls(url);
    }
  }
  if (identity.member_id == 0) {
    return InvalidArgument("initial-cluster does not include this member, {}", config.name);
  }
  identity.raft_cluster_id = meta::RaftClusterIdOf(identity.members);
  return identity;
}

// What both ways have in common; each call runs its continuation on the strand.
class Search {
 public:
  using Done = Callback<absl::StatusOr<meta::Identity>>;

  Search(const NodeConfig& config, rpc::ChannelPool* channels, Executor* strand, Done done)
      : config_(config), channels_(channels), strand_(strand), done_(std::move(done)) {}

 protected:
  template <class Response, class Request>
  void Call(const std::string& url, std::string_view path, const Request& request,
            milliseconds timeout, Callback<absl::StatusOr<Response>> done) {
    rpc::CallUnary<Response>(*channels_->Get(url), path, request,
                             {.timeout = timeout, .runner = strand_}, std::move(done));
  }
  void Finish(absl::StatusOr<meta::Identity> result) { std::move(done_)(std::move(result)); }

  const NodeConfig config_;
  rpc::ChannelPool* const channels_;
  Executor* const strand_;

 private:
  Done done_;
};

// One of the first members asks the others, one after the other.
class Founding : public Search, public std::enable_shared_from_this<Founding> {
 public:
  using Search::Search;

  void Begin() {
    absl::StatusOr<meta::Identity> identity = FirstIdentity(config_);
    if (!identity.ok()) return Finish(identity.status());
    identity_ = *std::move(identity);
    AskNext();
  }

 private:
  void AskNext() {
    if (next_ == identity_.members.size()) return Finish(std::move(identity_));
    const etcdserverpb::Member& member = identity_.members[next_++];
    if (member.id() == identity_.member_id) return AskNext();
    Call<MemberListResponse>(member.peerurls(0), meta::kPeerMembersPath,
                             etcdserverpb::MemberListRequest(), kProbeTimeout,
                             [self = shared_from_this()](absl::StatusOr<MemberListResponse> list) {
                               self->OnList(list);
                             });
  }

  void OnList(const absl::StatusOr<MemberListResponse>& list) {
    if (list.ok()) {  // Else it is not up yet.
      absl::Status seen = CheckNotSeenBefore(*list, identity_.member_id, config_.name);
      if (seen.ok()) seen = CheckSameCluster(*list);
      if (!seen.ok()) return Finish(std::move(seen));
    }
    AskNext();
  }

  // Else both would wait for each other for ever: members of other clusters are not heard.
  absl::Status CheckSameCluster(const MemberListResponse& list) const {
    if (list.header().cluster_id() == identity_.raft_cluster_id) return absl::OkStatus();
    return FailedPrecondition(
        "member {} belongs to another cluster than the one defined by initial-cluster and "
        "initial-cluster-token {}; to join its cluster, start with --join",
        identity_.members[next_ - 1].name(), config_.initial_cluster_token);
  }

  meta::Identity identity_;
  size_t next_ = 0;
};

// Asks the members behind `config.join` in turn, and all of them again after a pause.
class Joining : public Search, public std::enable_shared_from_this<Joining> {
 public:
  using Search::Search;

  void Begin() {
    urls_ = SplitCommas(config_.join);
    if (urls_.empty()) return Finish(InvalidArgument("--join has no URL"));
    const std::vector<std::string> own = SplitCommas(config_.advertise_client_urls);
    for (const std::string& url : urls_) {
      if (std::find(own.begin(), own.end(), url) != own.end()) {
        return Finish(InvalidArgument("--join points to this member's own URL {}", url));
      }
    }
    List();
  }

 private:
  const std::string& url() const { return urls_[next_]; }

  void List() {
    Call<MemberListResponse>(url(), "/etcdserverpb.Cluster/MemberList",
                             etcdserverpb::MemberListRequest(), kCallTimeout,
                             [self = shared_from_this()](absl::StatusOr<MemberListResponse> list) {
                               self->OnList(list);
                             });
  }

  void OnList(const absl::StatusOr<MemberListResponse>& list) {
    if (!list.ok()) return OnFailed(list.status());
    absl::StatusOr<uint64_t> known = FindOurselves(*list, config_);
    if (!known.ok()) return OnFailed(known.status());
    if (*known != 0) return Finish(MakeIdentity(*known, list->header(), list->members()));
    etcdserverpb::MemberAddRequest add;
    for (const std::string& peer : SplitCommas(config_.advertise_peer_urls)) add.add_peerurls(peer);
    Call<MemberAddResponse>(url(), "/etcdserverpb.Cluster/MemberAdd", add, kAddTimeout,
                            [self = shared_from_this()](absl::StatusOr<MemberAddResponse> added) {
                              self->OnAdded(added);
                            });
  }

  void OnAdded(const absl::StatusOr<MemberAddResponse>& added) {
    // Maybe an earlier attempt was carried out, and its answer was lost: the next list tells.
    if (absl::IsFailedPrecondition(added.status())) {
      return OnFailed(Unavailable("{}", Message(added.status())));
    }
    if (!added.ok()) return OnFailed(added.status());
    Finish(MakeIdentity(added->member().id(), added->header(), added->members()));
  }

  void OnFailed(const absl::Status& why) {
    absl::Status failure = Annotate(why, fmt::format("cannot join the cluster at {}", url()));
    if (!absl::IsUnavailable(why) && !absl::IsDeadlineExceeded(why)) return Finish(failure);
    if (++next_ < urls_.size()) return List();
    next_ = 0;
    if (++attempts_ == kJoinAttempts) return Finish(failure);
    strand_->PostAfter(kJoinRetry, [self = shared_from_this()] { self->List(); });
  }

  std::vector<std::string> urls_;
  size_t next_ = 0;
  int attempts_ = 0;
};

}  // namespace

void FindIdentity(const NodeConfig& config, rpc::ChannelPool* channels, Executor* strand,
                  Callback<absl::StatusOr<meta::Identity>> done) {
  strand->Post([config, channels, strand, done = std::move(done)]() mutable {
    if (config.join.empty() && config.initial_cluster_state == "existing") {
      std::move(done)(FailedPrecondition(
          "initial-cluster-state is \"existing\", but the data directory {} is empty; start with "
          "--join to become a member of a running cluster",
          config.data_dir));
    } else if (config.join.empty()) {
      std::make_shared<Founding>(config, channels, strand, std::move(done))->Begin();
    } else {
      std::make_shared<Joining>(config, channels, strand, std::move(done))->Begin();
    }
  });
}

}  // namespace tikv::pd
