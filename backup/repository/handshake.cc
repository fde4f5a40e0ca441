#include "backup/repository/handshake.h"

#include "backup/repository/write_once.h"

namespace tikv::client {

NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(HandoverRequest, id, successor, max_pause_ms,
                                                needs_increment, min_ts)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(HandoverOffer, ts, backup, successor)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(HandoverOutcome, promotion, reason)

std::string Handshake::Folder() const {
  return fmt::format("{}/.handshake/{}", cluster_id_, generation_);
}

std::string Handshake::PathOf(const std::string& id, const char* step) const {
  return fmt::format("{}/{}.{}", Folder(), id, step);
}

absl::StatusOr<std::vector<std::string>> Handshake::AttemptsWith(std::string_view step) {
  ASSIGN_OR_RETURN(const std::vector<objstore::Entry> files, objects_.List(Folder()));
  const std::string suffix = fmt::format(".{}", step);
  std::vector<std::string> ids;
  for (const objstore::Entry& file : files) {
    if (file.name.ends_with(suffix))
      ids.push_back(file.name.substr(0, file.name.size() - suffix.size()));
  }
  return ids;
}

absl::StatusOr<bool> Handshake::Exists(const std::string& path) {
  const absl::Status read = objects_.Get(path, kMaxRecordBytes).status();
  if (read.ok() || absl::IsNotFound(read)) return read.ok();
  return read;
}

absl::Status Handshake::CheckPresent(const std::string& path) {
  ASSIGN_OR_RETURN(const bool exists, Exists(path));
  if (exists) return absl::OkStatus();
  return Unavailable(
      "{} has lost the switchover's file {}, so the outcome is unknown and writes stay paused; "
      "check that it is mounted",
      repository_.Url(), path);
}

absl::Status Handshake::Request(const HandoverRequest& request) {
  return objects_.Put(Folder() + "/request", JsonText(request));
}

absl::StatusOr<std::optional<HandoverRequest>> Handshake::LastRequest() {
  return ReadRecord<HandoverRequest>(&objects_, Folder() + "/request");
}

absl::Status Handshake::Acknowledge(const std::string& id) {
  return objects_.Put(PathOf(id, "seen"), "{}");
}

absl::StatusOr<bool> Handshake::IsAcknowledged(const std::string& id) {
  return Exists(PathOf(id, "seen"));
}

absl::Status Handshake::Offer(const std::string& id, const HandoverOffer& offer) {
  return objects_.Put(PathOf(id, "offer"), JsonText(offer));
}

absl::StatusOr<std::optional<HandoverOffer>> Handshake::OfferOf(const std::string& id) {
  return ReadRecord<HandoverOffer>(&objects_, PathOf(id, "offer"));
}

absl::StatusOr<HandoverOutcome> Handshake::Commit(const std::string& id,
                                                  const Promotion& promotion) {
  if (promotion.clean()) RETURN_IF_ERROR(CheckPresent(PathOf(id, "offer")));
  return Decide(id, {.promotion = promotion});
}

absl::StatusOr<HandoverOutcome> Handshake::Cancel(const std::string& id, std::string_view reason) {
  return Decide(id, {.reason = std::string(reason)});
}

absl::StatusOr<HandoverOutcome> Handshake::CancelOffer(const std::string& id,
                                                       std::string_view reason) {
  const auto check_folder = [&]() -> absl::Status {
    RETURN_IF_ERROR(CheckPresent(Folder() + "/request"));
    return CheckPresent(PathOf(id, "seen"));
  };
  RETURN_IF_ERROR(check_folder());
  ASSIGN_OR_RETURN(const HandoverOutcome outcome, Cancel(id, reason));
  RETURN_IF_ERROR(check_folder());  // The mount may have been lost just before the put.
  return outcome;
}

absl::StatusOr<HandoverOutcome> Handshake::Decide(const std::string& id,
                                                  const HandoverOutcome& wanted) {
  const std::string path = PathOf(id, "outcome");
  ASSIGN_OR_RETURN(HandoverOutcome outcome,
                   DecodeRecord<HandoverOutcome>(
                       path, PutOnce(&objects_, &repository_.threads(), path, JsonText(wanted))));
  if (!outcome.committed()) return outcome;
  if (outcome.promotion.clean()) RETURN_IF_ERROR(CheckPresent(PathOf(id, "offer")));
  ASSIGN_OR_RETURN(outcome.promotion,
                   repository_.catalog().Promote(cluster_id_, generation_, outcome.promotion));
  return outcome;
}

absl::StatusOr<bool> Handshake::CancelEach(std::string_view step, std::string_view reason) {
  ASSIGN_OR_RETURN(const std::vector<std::string> ids, AttemptsWith(step));
  for (const std::string& id : ids) {
    ASSIGN_OR_RETURN(const HandoverOutcome outcome, CancelOffer(id, reason));
    if (outcome.committed()) return false;
  }
  return true;
}

// Another standby may have replaced its request since.
absl::StatusOr<std::optional<Promotion>> Handshake::StandingOffer() {
  ASSIGN_OR_RETURN(const std::vector<std::string> ids, AttemptsWith("offer"));
  std::optional<HandoverOffer> latest;
  for (const std::string& id : ids) {
    ASSIGN_OR_RETURN(const std::optional<HandoverOutcome> outcome,
                     ReadRecord<HandoverOutcome>(&objects_, PathOf(id, "outcome")));
    if (outcome && !outcome->committed()) continue;
    ASSIGN_OR_RETURN(const std::optional<HandoverOffer> offer, OfferOf(id));
    if (offer && (!latest || offer->ts > latest->ts)) latest = offer;
  }
  if (!latest) return std::nullopt;
  return Promotion{.successor = latest->successor, .backup = latest->backup};
}

absl::StatusOr<bool> Handshake::IsDecided(const std::string& id) {
  return Exists(PathOf(id, "outcome"));
}

absl::Status Handshake::MarkSeparated() { return objects_.Put(Folder() + "/separated", "{}"); }

absl::StatusOr<bool> Handshake::IsSeparated() { return Exists(Folder() + "/separated"); }

absl::StatusOr<bool> Handshake::IsExclusive() { return HasConditionalPut(&objects_, Folder()); }

}  // namespace tikv::client
