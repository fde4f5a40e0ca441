#include "lib/rpc/sim/service.h"

#include "lib/base/status.h"
#include "lib/rpc/call.h"
#include "lib/rpc/server_state.h"
#include "lib/rpc/wire.h"

namespace tikv::rpc {
namespace {

// What Connection is for a call that comes by TCP.
class ServedCall final : public CallOutlet {
 public:
  // `on_end` runs when the last handle of the call has gone.
  ServedCall(SimProcess process, sim::Stream stream, CallObserver* observer, Task on_end)
      : process_(process),
        stream_(std::move(stream)),
        observer_(observer),
        on_end_(std::move(on_end)) {}
  ~ServedCall() override { std::move(on_end_)(); }

  void Begin(CallRef call, const Method* method) {
    call_ = std::move(call);
    method_ = method;
    if (method->unary) return;
    const CallRef kept = call_;  // The factory may end the stream.
    std::unique_ptr<StreamHandler> handler = method->stream(ServerStream(kept), CallContext(kept));
    if (over_) return;
    handler_ = std::move(handler);
    if (handler_ == nullptr) Finish(Internal("the server has no handler for the stream"));
  }

  void OnMessage(std::string message) {
    if (over_) return;
    if (observer_ != nullptr) observer_->OnRequest(call_->path, message);
    if (handler_ == nullptr) {
      request_ = std::move(message);
    } else {
      handler_->OnMessage(message);
      if (handler_ != nullptr) handler_->OnCaughtUp();
    }
  }

  void OnHalfClose() {
    if (handler_ != nullptr) return handler_->OnHalfClose();
    if (!method_->unary || over_) return;
    const CallRef call = call_;
    UnaryCall request(call, request_, &request_);
    method_->unary(request, RawResponder(call));
  }

  void OnDrained() {
    if (call_) call_->pending = 0;
    if (handler_ != nullptr) handler_->OnDrained();
  }

  // The caller has gone, or the way to it.
  void OnClosed(const absl::Status& why) {
    if (std::exchange(over_, true)) return;
    const CallRef call = std::move(call_);
    if (call->ClaimAnswer()) call->MarkCancelled();
    if (handler_ != nullptr) handler_->OnClosed(Cancelled("{}", Message(why)));
    handler_ = nullptr;
  }

  // The process has died: nobody hears anything any more.
  void Drop() {
    over_ = true;
    handler_ = nullptr;
    call_ = {};
  }

  void Take(Completion completion) override {
    using Kind = Completion::Kind;
    if (over_) return;
    switch (completion.kind) {
      case Kind::kReply:
        Send(std::move(completion));
        return Finish(absl::OkStatus());
      case Kind::kSend:
        return Send(std::move(completion));
      case Kind::kEnd:
        return Finish(completion.end == nullptr ? absl::OkStatus() : completion.end->status);
      case Kind::kInitialMetadata:
        return;  // Channels do not show it.
      case Kind::kPause:
        return stream_.Pause();
      case Kind::kResume:
        return stream_.Resume();
      case Kind::kOverflow:
        return Finish(ResourceExhausted("the client does not read its stream"));
    }
  }

 private:
  void Send(Completion completion) {
    if (completion.framed) completion.bytes.erase(0, MessageReader::kPrefixBytes);
    if (observer_ != nullptr) observer_->OnReply(call_->path, completion.bytes);
    stream_.Send(std::move(completion.bytes));
    call_->pending = stream_.pending_bytes();
  }

  void Finish(absl::Status status) {
    over_ = true;
    const CallRef call = std::move(call_);
    // A handler is told on its strand, never within its own call.
    if (handler_ != nullptr) {
      process_.Post([handler = std::move(handler_)] { handler->OnClosed(absl::OkStatus()); });
    }
    stream_.Close(std::move(status));  // Last: it may destroy the ears, and with them us.
  }

  const SimProcess process_;
  const sim::Stream stream_;
  CallObserver* const observer_;
  Task on_end_;
  CallRef call_;  // Empty once over.
  const Method* method_ = nullptr;
  std::unique_ptr<StreamHandler> handler_;  // Null for a unary call.
  std::string request_;
  bool over_ = false;
};

// Belongs to the network, which destroys it when the stream ends or the process dies.
class Ears final : public sim::StreamHandler {
 public:
  explicit Ears(std::shared_ptr<ServedCall> call) : call_(std::move(call)) {}
  ~Ears() override { call_->Drop(); }

  void OnMessage(std::string message) override { call_->OnMessage(std::move(message)); }
  void OnHalfClose() override { call_->OnHalfClose(); }
  void OnDrained() override { call_->OnDrained(); }
  void OnClosed(const absl::Status& status) override { call_->OnClosed(status); }

 private:
  const std::shared_ptr<ServedCall> call_;
};

}  // namespace

std::unique_ptr<sim::StreamHandler> SimService::Accept(const sim::StreamHead& head,
                                                       sim::Stream stream) {
  const Method* method = state_->Find(head.path);
  if (method == nullptr) {
    stream.Close(Unimplemented("unknown method {}", head.path));
    return nullptr;
  }
  Task on_end = [] {};
  if (method->unary) {
    const auto arrival = arrivals_->insert(process_.machine()->scheduler()->Now());
    on_end = [arrivals = arrivals_, arrival] { arrivals->erase(arrival); };
  }
  auto served = std::make_shared<ServedCall>(process_, stream, observer_, std::move(on_end));
  const CallRef call(new Call(state_, nullptr, nullptr, nullptr, 0));
  call->outlet = served;
  call->path = head.path;
  const std::string& peer = stream.peer()->name();
  auto caller = std::make_shared<Caller>(peer);
  caller->certificate_name = peer.substr(0, peer.find('-'));
  call->caller = std::move(caller);
  for (const auto& [key, value] : head.metadata) {
    call->metadata.Add(key, key.ends_with("-bin") ? Base64Encode(value) : value);
  }
  auto ears = std::make_unique<Ears>(served);
  served->Begin(call, method);
  return ears;
}

Duration SimService::OldestCall() const {
  if (arrivals_->empty()) return Duration(0);
  return process_.machine()->scheduler()->Now() - *arrivals_->begin();
}

}  // namespace tikv::rpc
