// Elections: campaigning, voting, counting votes.
#include <algorithm>

#include "lib/base/probe.h"
#include "lib/env/random.h"
#include "lib/raft/raft.h"
#include "lib/raft/text.h"

namespace tikv::raft {
namespace {

// In the reject_hint of a granted vote.
constexpr uint64_t kRolledBackHint = 1;

eraftpb::MessageType ResponseTo(eraftpb::MessageType request) {
  return request == eraftpb::MsgRequestPreVote ? eraftpb::MsgRequestPreVoteResponse
                                               : eraftpb::MsgRequestVoteResponse;
}

bool IsConfChange(const eraftpb::Entry& entry) {
  return entry.entry_type() != eraftpb::EntryNormal;
}

}  // namespace

void Raft::Campaign() {
  Hup(config_.pre_vote ? CampaignKind::kPreVote : CampaignKind::kVote);
  // Who asks for it knows that no leader lives.
  if (role() != Role::kFollower) leader_silence_ = config_.election_tick;
}

void Raft::Hup(CampaignKind kind) {
  if (lead() != nullptr) return;
  if (!Promotable()) {
    RAFT_TELL(config_.log, kWarn, "{} is unpromotable and can not campaign", id());
    return;
  }
  // It would count its votes by a configuration that the group may have left already.
  if (HasUnappliedConfChange()) {
    RAFT_TELL(config_.log, kWarn,
              "{} cannot campaign at term {} since there are still pending configuration changes "
              "to apply",
              id(), term_);
    return;
  }
  RAFT_TELL(config_.log, kInfo, "{} is starting a new election at term {}", id(), term_);
  StartCampaign(kind);
}

bool Raft::HasUnappliedConfChange() const {
  uint64_t low = log_.applied() + 1;
  const uint64_t high = log_.committed() + 1;
  while (low < high) {
    std::vector<eraftpb::Entry> page;
    const absl::Status s = log_.Entries(low, high, config_.max_committed_size_per_ready, &page);
    if (!s.ok() || page.empty()) return true;  // unknown: better not to campaign
    for (const eraftpb::Entry& entry : page) {
      if (IsConfChange(entry)) return true;
    }
    low += page.size();
  }
  return false;
}

void Raft::StartCampaign(CampaignKind kind) {
  const bool pre = kind == CampaignKind::kPreVote;
  if (pre) {
    BecomePreCandidate();
  } else {
    BecomeCandidate();
  }
  // A pre-vote asks about the term that would come.
  const uint64_t term = pre ? term_ + 1 : term_;
  const eraftpb::MessageType type = pre ? eraftpb::MsgRequestPreVote : eraftpb::MsgRequestVote;
  const Log::Position last = log_.last();
  for (uint64_t voter : members_.AllVoters()) {
    if (voter == id()) {
      // Its own vote counts once it is durable, as those of others do.
      eraftpb::Message own = To(voter, ResponseTo(type));
      own.set_term(term);
      if (rolled_back_) own.set_reject_hint(kRolledBackHint);
      Send(std::move(own));
      continue;
    }
    RAFT_TELL(config_.log, kInfo, "{} [logterm: {}, index: {}] sent {} request to {} at term {}",
              id(), last.term, last.index, MessageName(type), voter, term_);
    eraftpb::Message request = To(voter, type);
    request.set_term(term);
    request.set_index(last.index);
    request.set_log_term(last.term);
    if (kind == CampaignKind::kTransfer) {
      request.set_context(kCampaignTransfer.data(), kCampaignTransfer.size());
    }
    Send(std::move(request));
  }
}

void Raft::OnVoteRequest(const eraftpb::Message& m) {
  const bool pre = m.msg_type() == eraftpb::MsgRequestPreVote;
  const Log::Position last = log_.last();
  const Log::Position theirs{m.index(), m.log_term()};
  const bool may_vote = vote_ == m.from() ||             // said so before
                        (vote_ == 0 && leader_ == 0) ||  // nobody claims this term
                        (pre && m.term() > term_);       // no promise about this term
  const bool worthy = log_.IsUpToDate(theirs);
  // A learner votes too: it may have been made a voter by an entry it has not applied.
  const bool granted = may_vote && worthy;
  RAFT_TELL(config_.log, kInfo,
            "{} [logterm: {}, index: {}, vote: {}] {} {} {} {} [logterm: {}, index: {}] at "
            "term {}",
            id(), last.term, last.index, vote_, granted ? "cast" : "rejected",
            MessageName(m.msg_type()), granted ? "for" : "from", m.from(), theirs.term,
            theirs.index, term_);
  eraftpb::Message answer = To(m.from(), ResponseTo(m.msg_type()));
  if (granted) {
    // The asker's term: for a pre-vote it differs from ours, and ours would be ignored there.
    answer.set_term(m.term());
    if (rolled_back_) answer.set_reject_hint(kRolledBackHint);
  } else {
    answer.set_reject(true);
    answer.set_commit(PublicCommit());
    answer.set_log_term(log_.TermOrZero(PublicCommit()));
  }
  Send(std::move(answer));
  if (granted && !pre) {
    election_elapsed_ = 0;
    vote_ = m.from();
  }
}

// A leader that a conf change has made a learner steps down before it can tell everybody that the
// change is committed.  Those who do not know need its vote, which a longer log may forbid for
// ever.
void Raft::LearnCommit(const eraftpb::Message& refusal) {
  if (lead() != nullptr) return;  // It commits by counting, and what is of its own term.
  const Log::Position known{refusal.commit(), refusal.log_term()};
  if (known.index <= log_.committed() || !log_.Matches(known)) return;
  PROBE("raft: learns from a refused vote what is committed");
  log_.CommitTo(known.index);
}

// Two that ask at once refuse each other, and where a voter is away neither can win.  Votes that
// are on their way get two ticks: asking again gives them up.  Should the other have won after all,
// that is heard of before the next try, or that ends with a pre-vote.
void Raft::AskAgainSoon() {
  PROBE("raft: candidates refuse each other");
  constexpr int kForVotes = 2;
  const auto more = random_->Uniform(static_cast<uint64_t>(std::max(1, config_.election_tick / 2)));
  const int ticks = kForVotes + static_cast<int>(more);
  election_elapsed_ = std::max(election_elapsed_, randomized_timeout_ - ticks);
}

void Raft::OnVoteResponse(const eraftpb::Message& m) {
  if (m.reject()) LearnCommit(m);
  Candidacy* c = candidacy();
  if (c == nullptr) return;
  const eraftpb::MessageType expected =
      c->pre ? eraftpb::MsgRequestPreVoteResponse : eraftpb::MsgRequestVoteResponse;
  if (m.msg_type() != expected) return;  // a late one, of the pre-candidacy before
  RAFT_TELL(config_.log, kInfo, "{} received {}{} from {} at term {}", id(),
            MessageName(m.msg_type()), m.reject() ? " rejection" : "", m.from(), term_);
  if (!c->Of(m.from()) && !m.reject() && m.reject_hint() == kRolledBackHint)
    c->rolled_back.push_back(m.from());
  c->Record(m.from(), !m.reject());
  size_t granted = 0;
  size_t refused = 0;
  for (const auto& [voter, yes] : c->votes) {
    if (members_.IsVoter(voter)) ++(yes ? granted : refused);
  }
  RAFT_TELL(config_.log, kInfo, "{} has received {} {} votes and {} vote rejections", id(), granted,
            MessageName(m.msg_type()), refused);
  // If all agree, no replica has more than this one, whatever some of them have lost.
  const bool unanimous = granted == members_.AllVoters().size();
  const auto vote_of = [c, unanimous](uint64_t voter) {
    return unanimous || std::ranges::count(c->rolled_back, voter) == 0 ? c->Of(voter)
                                                                       : std::nullopt;
  };
  switch (JointVote(members_.voters, members_.outgoing, vote_of)) {
    case VoteResult::kWon:
      if (c->pre) {
        StartCampaign(CampaignKind::kVote);
      } else if (c->Of(id()).has_value()) {
        // Not by the votes of others alone: until its own is durable it could forget this term in a
        // crash, and win it a second time.
        if (members_.joint()) PROBE("raft: elected by a joint configuration");
        BecomeLeader();
        BroadcastAppend();
      }
      break;
    case VoteResult::kLost:
      PROBE("raft: an election is lost");
      // A pre-vote's answer carries a term that may never come; ours stays.
      BecomeFollower(term_, 0);
      break;
    case VoteResult::kPending:
      if (m.reject() && !c->pre && refused == 1) AskAgainSoon();
      break;
  }
}

}  // namespace tikv::raft
