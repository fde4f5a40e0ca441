// Handshake: the files through which a standby and its primary agree on a promotion.
//
//   standby                                primary's log writer
//   Request  ----------------------------> Acknowledge
//                                          stops writes, ends transactions, writes a last piece
//   applies the log to its end  <--------- Offer
//   Commit  -----------------------------> becomes a standby
//
// Until the commit, either side may Cancel, and the primary takes writes again.  Commit and Cancel
// write the same file, so both sides learn the same outcome.  A failover is a Commit without an
// offer.
//
// A folder whose mount is lost looks empty, and would take a second outcome.  So an outcome lets a
// cluster take writes only if it lies beside a file that the other side has written.
#pragma once

#include <optional>

#include "backup/repository/repository.h"

namespace tikv::client {

// A plain value.
struct HandoverRequest {
  std::string id;  // Of the attempt; random.
  uint64_t successor = 0;
  int64_t max_pause_ms = 0;
  bool needs_increment = false;  // The standby's GC has passed the latest backup.
  uint64_t min_ts = 0;           // If not 0, the standby's safe point may be as high as this.
};

// The primary takes no writes, and its log has all commits.
struct HandoverOffer {
  uint64_t ts = 0;
  BackupId backup = {};  // As in Promotion.
  uint64_t successor = 0;
};

// How an attempt has ended.
struct HandoverOutcome {
  bool committed() const { return promotion.successor != 0; }

  Promotion promotion = {};
  std::string reason = {};  // For people: why it was cancelled.
};

// Of one generation.  Every call may be repeated.  Calls block.  Thread-safe.
class Handshake {
 public:
  // `repository` must outlive it.
  Handshake(Repository* repository, uint64_t cluster_id, uint64_t generation)
      : repository_(*repository), cluster_id_(cluster_id), generation_(generation) {}

  // Replaces any other.
  absl::Status Request(const HandoverRequest& request);
  absl::StatusOr<std::optional<HandoverRequest>> LastRequest();
  absl::Status Acknowledge(const std::string& id);
  absl::StatusOr<bool> IsAcknowledged(const std::string& id);
  absl::Status Offer(const std::string& id, const HandoverOffer& offer);
  absl::StatusOr<std::optional<HandoverOffer>> OfferOf(const std::string& id);

  // Both return the outcome that came first.  If that is a commit, the generation has ended, and
  // the result has the promotion that ended it, which may be another standby's.  The commit of an
  // offer is Unavailable unless the offer is there.
  absl::StatusOr<HandoverOutcome> Commit(const std::string& id, const Promotion& promotion);
  absl::StatusOr<HandoverOutcome> Cancel(const std::string& id, std::string_view reason);
  // Cancel for a primary that may have made its offer.  Unavailable unless the request and its
  // acknowledgement are there.
  absl::StatusOr<HandoverOutcome> CancelOffer(const std::string& id, std::string_view reason);
  // CancelOffer for all attempts that the primary has acknowledged, whichever standby has made
  // them, or only for those that have an offer.  False if one has committed.
  absl::StatusOr<bool> CancelAll(std::string_view reason) { return CancelEach("seen", reason); }
  absl::StatusOr<bool> CancelOffers(std::string_view reason) { return CancelEach("offer", reason); }
  // The successor and the backup of the latest offer that was not cancelled.
  absl::StatusOr<std::optional<Promotion>> StandingOffer();
  absl::StatusOr<bool> IsDecided(const std::string& id);
  // That the user has opened the generation's primary as a separate cluster after its end.  Its PD
  // knows that too, but may be lost.
  absl::Status MarkSeparated();
  absl::StatusOr<bool> IsSeparated();
  // False if the bucket has no conditional put.
  absl::StatusOr<bool> IsExclusive();

 private:
  std::string Folder() const;
  std::string PathOf(const std::string& id, const char* step) const;
  // `step` is the extension of a file that an attempt must have, as in PathOf.
  absl::StatusOr<std::vector<std::string>> AttemptsWith(std::string_view step);
  absl::StatusOr<bool> CancelEach(std::string_view step, std::string_view reason);
  absl::StatusOr<bool> Exists(const std::string& path);
  absl::Status CheckPresent(const std::string& path);
  absl::StatusOr<HandoverOutcome> Decide(const std::string& id, const HandoverOutcome& wanted);

  Repository& repository_;
  objstore::ObjectStore& objects_ = repository_.objects();
  const uint64_t cluster_id_;
  const uint64_t generation_;
};

}  // namespace tikv::client
