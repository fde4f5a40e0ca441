#include "pd/meta/store/client_requests.h"

#include <utility>
#include <variant>

namespace tikv::pd::meta {
namespace {

constexpr char kExpiryOwner[] = "\texpiry";  // No tenant can have this name.

bool WorkDependsOnData(CommandType type) {
  return type == CommandType::kTxn || type == CommandType::kDeleteRange ||
         type == CommandType::kLeaseRevoke;
}

}  // namespace

struct ClientRequests::PendingChange {
  PendingChange(Client from, CommandType of_type, const google::protobuf::MessageLite& original,
                Callback<absl::StatusOr<Response>> answer)
      : client(std::move(from)), type(of_type), request(original.New()), done(std::move(answer)) {
    request->CheckTypeAndMergeFrom(original);
  }

  Client client;
  const CommandType type;
  const std::unique_ptr<google::protobuf::MessageLite> request;
  Callback<absl::StatusOr<Response>> done;
  uint64_t leader_term = 0;
  WorkLimit limit = WorkLimit::kNone;
  bool partly_done = false;
  int64_t deleted = 0;  // By earlier parts.
};

void ClientRequests::Change(Client client, CommandType type,
                            const google::protobuf::MessageLite& request,
                            Callback<absl::StatusOr<Response>> done) {
  if (client.tenant.empty() && !WorkDependsOnData(type)) {
    return replica_.Submit(type, request, 0, std::move(done), std::move(client.time_left));
  }
  Begin(std::make_shared<PendingChange>(std::move(client), type, request, std::move(done)));
}

void ClientRequests::Expire(int64_t lease, uint64_t term) {
  if (!expiring_.insert(lease).second) return;
  etcdserverpb::LeaseRevokeRequest request;
  request.set_id(lease);
  const auto change = std::make_shared<PendingChange>(
      Client{kExpiryOwner}, CommandType::kLeaseRevoke, request,
      [this, lease](const absl::StatusOr<Response>&) { expiring_.erase(lease); });
  change->leader_term = term;  // The next leader gives every lease its whole time again.
  Begin(change);
}

void ClientRequests::Begin(const ChangePtr& change) {
  if (WorkDependsOnData(change->type) && cluster_format_ >= kWorkLimitFormat) {
    change->limit = WorkLimit::kSmall;
  }
  Enqueue(change);
}

FairQueue* ClientRequests::QueueOf(const PendingChange& change) {
  if (change.limit == WorkLimit::kLarge) return &large_changes_;
  return change.client.tenant.empty() ? nullptr : &small_changes_;
}

void ClientRequests::Enqueue(const ChangePtr& change) {
  FairQueue* queue = QueueOf(*change);
  if (queue == nullptr) return Propose(change);
  if (!queue->Add(change->client.tenant, change->request->ByteSizeLong(),
                  [this, change] { Propose(change); })) {
    std::move(change->done)(ErrTooManyRequests());
  }
}

void ClientRequests::Propose(const ChangePtr& change) {
  replica_.Submit(change->type, *change->request, change->leader_term,
                  std::bind_front(&ClientRequests::OnAnswer, this, change),
                  change->client.time_left, change->limit);
}

void ClientRequests::OnAnswer(const ChangePtr& change, absl::StatusOr<Response> response) {
  if (FairQueue* queue = QueueOf(*change)) queue->Finish(change->client.tenant);
  if (!response.ok()) {
    if (change->limit == WorkLimit::kSmall && response.status() == ErrTooMuchWork()) {
      change->limit = WorkLimit::kLarge;
      return Enqueue(change);
    }
    if (change->partly_done && response.status() == ErrLeaseNotFound()) {
      response = etcdserverpb::LeaseRevokeResponse();  // The leader has done the last part.
    }
  } else if (auto* part = std::get_if<Unfinished>(&*response)) {
    change->partly_done = true;
    change->client.time_left = nullptr;  // What has begun is finished, even if nobody waits.
    change->deleted += part->deleted;
    if (change->type == CommandType::kDeleteRange) {
      static_cast<etcdserverpb::DeleteRangeRequest&>(*change->request).set_key(part->next_key);
    }
    return Enqueue(change);
  } else if (auto* last = std::get_if<etcdserverpb::DeleteRangeResponse>(&*response)) {
    last->set_deleted(last->deleted() + change->deleted);
  }
  std::move(change->done)(std::move(response));
}

}  // namespace tikv::pd::meta
