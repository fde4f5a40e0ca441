#include "server/service/forwarder.h"

#include <algorithm>
#include <atomic>
#include <deque>
#include <utility>

#include "lib/access/authorizer.h"
#include "lib/base/status.h"
#include "lib/env/executor.h"
#include "lib/rpc/divert.h"

namespace tikv::server {
namespace {

constexpr std::string_view kForwardedService = "/tikvpb.Tikv/";
constexpr char kForwardedHost[] = "tikv-forwarded-host";

// An allow list, so that a new method between stores is not relayed by accident.
bool IsClientMethod(std::string_view path) {
  constexpr std::string_view kPrefixes[] = {"Kv",
                                            "KV",
                                            "Raw",
                                            "Mvcc",
                                            "BatchCommands",
                                            "Coprocessor",
                                            "SplitRegion",
                                            "BroadcastTxnStatus",
                                            "GetHealthFeedback",
                                            "GetLockWaitInfo",
                                            "GetStoreSafeTS",
                                            "UnsafeDestroyRange"};
  path.remove_prefix(kForwardedService.size());
  return std::ranges::any_of(kPrefixes, [path](std::string_view p) { return path.starts_with(p); });
}

std::string ForwardedHost(const rpc::CallContext& call) {
  return std::string(call.Find(kForwardedHost).value_or(""));
}

rpc::CallOptions OnBehalfOf(const rpc::CallContext& call) {
  using std::chrono::milliseconds;
  rpc::CallOptions options;
  options.metadata.push_back(access::CallerHeader(call.certificate_name()));
  if (const auto left = call.time_left()) {
    // Zero would mean no deadline, and centuries would overflow the wall clock.
    options.timeout = std::clamp<milliseconds>(std::chrono::ceil<milliseconds>(*left),
                                               milliseconds(1), std::chrono::hours(24 * 365));
  }
  return options;
}

// Only the target's own refusals keep their code.  gRPC also reports a broken connection as
// CANCELLED or INTERNAL, which a client may take for a definite failure.
absl::Status RelayedStatus(const absl::Status& status) {
  if (status.ok() || absl::IsInvalidArgument(status) || absl::IsUnimplemented(status) ||
      absl::IsDeadlineExceeded(status) || absl::IsPermissionDenied(status) ||
      absl::IsFailedPrecondition(status)) {
    return status;
  }
  return Unavailable("the forwarded call failed, outcome unknown: {}", Message(status));
}

absl::Status NoRoomToForward() { return Unavailable("this store is too busy to forward calls"); }

}  // namespace

struct Forwarder::Budget {
  explicit Budget(ForwardLimits l) : limits(std::move(l)) {}

  const ForwardLimits limits;
  std::atomic<size_t> calls{0};
  std::atomic<size_t> request_bytes{0};
};

// One call's share of the budget.  Thread-safe.
class Forwarder::Reservation {
 public:
  explicit Reservation(std::shared_ptr<Budget> budget)
      : budget_(std::move(budget)), admitted_(budget_->calls++ < budget_->limits.max_calls) {}
  ~Reservation() {
    ReleaseBytes();
    --budget_->calls;
  }

  // False: the call must end.
  bool AddBytes(const rpc::CallContext& call, size_t bytes) {
    const size_t before = budget_->request_bytes.fetch_add(bytes);
    bytes_ += bytes;
    return admitted_ && (before == 0 || before + bytes <= budget_->limits.max_request_bytes) &&
           !MemoryFull(call);
  }
  void ReleaseBytes() { budget_->request_bytes -= bytes_.exchange(0); }
  bool MemoryFull(const rpc::CallContext& call) const {
    return budget_->limits.memory_full && budget_->limits.memory_full(call.unread());
  }

 private:
  const std::shared_ptr<Budget> budget_;
  const bool admitted_;
  std::atomic<size_t> bytes_{0};
};

// Joins the client's stream to one to the target.  The client's is paused until each request has
// left.  An outgoing stream reads on only after its handler has run, so the relay is that stream's
// runner and holds its events back while the client lags.  Unlike other runners it may run them
// inline, as a channel without a runner does.
class Forwarder::StreamRelay final : public TaskRunner,
                                     public std::enable_shared_from_this<StreamRelay> {
 public:
  class FromClient final : public rpc::StreamHandler {
   public:
    explicit FromClient(std::shared_ptr<StreamRelay> relay) : relay_(std::move(relay)) {}
    void OnMessage(std::string_view message) override { relay_->OnRequest(message); }
    void OnHalfClose() override { relay_->OnClientHalfClosed(); }
    void OnDrained() override { relay_->RunEvents(); }
    void OnClosed(const absl::Status&) override { relay_->OnClientClosed(); }

   private:
    const std::shared_ptr<StreamRelay> relay_;
  };

  StreamRelay(rpc::ServerStream client, std::unique_ptr<Reservation> reservation)
      : client_(std::move(client)), reservation_(std::move(reservation)) {
    client_.Pause();
  }

  void Open(rpc::Channel* channel) {
    rpc::CallOptions options = OnBehalfOf(client_.context());
    options.runner = this;
    const auto target = channel->OpenStream(client_.context().path(), std::move(options),
                                            std::make_unique<FromTarget>(shared_from_this()));
    {
      std::lock_guard lock(mutex_);
      if (closed_) return;
      target_ = target;
      if (half_closed_) target->HalfClose();
    }
    client_.Resume();
  }

  void Post(Task event) override {
    {
      std::lock_guard lock(mutex_);
      events_.push_back(std::move(event));
    }
    RunEvents();
  }
  bool TryPost(Task&& event) override {
    Post(std::move(event));
    return true;
  }

 private:
  static constexpr size_t kMaxUnreadBytes = 256 << 10;

  class FromTarget final : public rpc::ClientStreamHandler {
   public:
    explicit FromTarget(std::shared_ptr<StreamRelay> relay) : relay_(std::move(relay)) {}
    void OnMessage(std::string_view message) override { relay_->OnResponse(message); }
    void OnDrained() override {
      relay_->reservation_->ReleaseBytes();
      relay_->client_.Resume();
    }
    void OnClosed(const absl::Status& status) override {
      relay_->client_.Finish(RelayedStatus(status));
    }

   private:
    const std::shared_ptr<StreamRelay> relay_;
  };

  void OnRequest(std::string_view message) {
    client_.Pause();  // Before Send, or it could come after the Resume that answers it.
    std::unique_lock lock(mutex_);
    if (target_ == nullptr) return;  // The client's stream is ending.
    const bool fits = reservation_->AddBytes(client_.context(), message.size());
    if (fits && target_->Send(std::string(message))) return;
    lock.unlock();
    Abort(fits ? Unavailable("the stream to the target has ended") : NoRoomToForward());
  }

  void OnResponse(std::string_view message) {
    if (reservation_->MemoryFull(client_.context())) return Abort(NoRoomToForward());
    client_.Send(std::string(message));
  }

  void Abort(const absl::Status& why) {
    client_.Finish(RelayedStatus(why));
    OnClientClosed();
  }

  void OnClientHalfClosed() {
    std::lock_guard lock(mutex_);
    half_closed_ = true;
    if (target_ != nullptr) target_->HalfClose();
  }

  void OnClientClosed() {
    std::shared_ptr<rpc::ClientStream> target;  // Dropping it cancels.
    {
      std::lock_guard lock(mutex_);
      closed_ = true;
      target.swap(target_);
    }
    RunEvents();  // The outgoing stream cannot end while one is held.
  }

  // One at a time and in order, whichever thread calls.
  void RunEvents() {
    const auto self = shared_from_this();
    std::unique_lock lock(mutex_);
    if (std::exchange(running_, true)) return;
    while (!events_.empty() && (closed_ || client_.pending_bytes() < kMaxUnreadBytes)) {
      Task event = std::move(events_.front());
      events_.pop_front();
      lock.unlock();
      std::exchange(event, nullptr)();
      lock.lock();
    }
    running_ = false;
  }

  const rpc::ServerStream client_;
  const std::unique_ptr<Reservation> reservation_;

  std::mutex
      mutex_;  // Guards the rest.  Calls that change `client_` may re-enter, so not under it.
  std::shared_ptr<rpc::ClientStream> target_;
  std::deque<Task> events_;
  bool running_ = false;
  bool half_closed_ = false;
  bool closed_ = false;
};

Forwarder::Forwarder(rpc::ChannelPool* channels, ForwardTargets::ListStores list, Clock* clock,
                     ForwardLimits limits)
    : channels_(channels),
      budget_(std::make_shared<Budget>(std::move(limits))),
      stores_(std::move(list), clock) {}

void Forwarder::Register(rpc::Server* server) {
  rpc::DivertCalls(server, kForwardedService, kForwardedHost,
                   std::bind_front(&Forwarder::ForwardUnary, this),
                   std::bind_front(&Forwarder::ForwardStream, this));
}

absl::StatusOr<std::unique_ptr<Forwarder::Reservation>> Forwarder::Admit(
    const rpc::CallContext& call, size_t bytes) {
  if (!IsClientMethod(call.path())) {
    return absl::PermissionDeniedError(fmt::format("{} cannot be forwarded", call.path()));
  }
  auto reservation = std::make_unique<Reservation>(budget_);
  if (!reservation->AddBytes(call, bytes)) return NoRoomToForward();
  return reservation;
}

void Forwarder::ForwardUnary(rpc::UnaryCall& call, rpc::RawResponder responder) {
  auto admitted = Admit(call.context(), call.request().size());
  if (!admitted.ok()) return responder.Fail(admitted.status());
  stores_.Check(ForwardedHost(call.context()),
                [this, request = call.TakeRequest(), reservation = *std::move(admitted),
                 responder = std::move(responder)](const absl::Status& known) mutable {
                  if (!known.ok()) return responder.Fail(known);
                  SendUnary(std::move(request), std::move(reservation), std::move(responder));
                });
}

void Forwarder::SendUnary(std::string request, std::unique_ptr<Reservation> reservation,
                          rpc::RawResponder responder) {
  const rpc::CallContext call = responder.context();
  if (call.cancelled()) return responder.Fail(Cancelled("the client has given up"));
  auto on_reply = [reservation = std::move(reservation),
                   responder = std::move(responder)](absl::StatusOr<std::string> reply) mutable {
    if (reply.ok() && reservation->MemoryFull(responder.context())) reply = NoRoomToForward();
    reservation.reset();
    if (!reply.ok()) return responder.Fail(RelayedStatus(reply.status()));
    responder.Reply(*std::move(reply));
  };
  const std::weak_ptr<rpc::ClientCall> outgoing =
      channels_->Get(ForwardedHost(call))
          ->Unary(call.path(), std::move(request), OnBehalfOf(call), std::move(on_reply));
  call.OnCancel([outgoing] {
    if (const auto under_way = outgoing.lock()) under_way->Cancel();
  });
}

std::unique_ptr<rpc::StreamHandler> Forwarder::ForwardStream(const rpc::ServerStream& client,
                                                             const rpc::CallContext& call) {
  auto admitted = Admit(call, 0);
  if (!admitted.ok()) {
    client.Finish(admitted.status());
    return nullptr;
  }
  const auto relay = std::make_shared<StreamRelay>(client, *std::move(admitted));
  stores_.Check(ForwardedHost(call), [this, relay, client](const absl::Status& known) {
    if (!known.ok()) return client.Finish(known);
    relay->Open(channels_->Get(ForwardedHost(client.context())).get());
  });
  return std::make_unique<StreamRelay::FromClient>(relay);
}

}  // namespace tikv::server
