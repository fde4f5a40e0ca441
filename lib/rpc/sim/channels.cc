#include "lib/rpc/sim/channels.h"

#include "lib/base/status.h"
#include "lib/env/executor.h"

namespace tikv::rpc {
namespace {

// Where callbacks of one call run.
class Runner {
 public:
  Runner(SimProcess process, TaskRunner* runner) : process_(process), runner_(runner) {}

  const SimProcess& process() const { return process_; }
  // From the network's strand: inline without a runner, as on the completion thread.
  void Run(Task task) const {
    if (runner_ == nullptr) return std::move(task)();
    if (process_.alive()) runner_->Post(std::move(task));
  }
  // From anywhere, never inline.
  void Post(Task task) const {
    if (runner_ == nullptr) return process_.Post(std::move(task));
    if (process_.alive()) runner_->Post(std::move(task));
  }

 private:
  SimProcess process_;
  TaskRunner* runner_;
};

sim::StreamHead HeadOf(std::string_view path, CallOptions* options) {
  return {std::string(path), std::move(options->metadata), options->timeout};
}

// --- Unary calls.

class UnaryState final : public ClientCall, public std::enable_shared_from_this<UnaryState> {
 public:
  UnaryState(Runner runner, Callback<absl::StatusOr<std::string>> done)
      : runner_(runner), done_(std::move(done)) {}

  void Start(const std::string& address, sim::StreamHead head, std::string request) {
    const SimProcess& process = runner_.process();
    if (!process.alive()) return;
    if (head.timeout > Duration::zero()) {
      timer_ = process.PostAfter(head.timeout, [self = shared_from_this()] {
        self->timer_ = TimerId::kNone;
        self->GiveUp(DeadlineExceeded("Deadline Exceeded"));
      });
    }
    stream_ = process.network()->Open(process.machine(), address, std::move(head),
                                      std::make_unique<Ears>(shared_from_this()));
    stream_.Send(std::move(request));
    stream_.HalfClose();
  }

  void Cancel() override { GiveUp(Cancelled("the caller has cancelled")); }

 private:
  class Ears final : public sim::StreamHandler {
   public:
    explicit Ears(std::shared_ptr<UnaryState> state) : state_(std::move(state)) {}
    void OnMessage(std::string message) override { state_->reply_ = std::move(message); }
    void OnClosed(const absl::Status& status) override { state_->OnClosed(status); }

   private:
    const std::shared_ptr<UnaryState> state_;
  };

  void OnClosed(const absl::Status& status) {
    if (std::exchange(over_, true)) return;
    runner_.process().Cancel(timer_);
    runner_.Run([done = std::move(done_), result = Result(status)]() mutable {
      std::move(done)(std::move(result));
    });
  }

  void GiveUp(absl::Status why) {
    if (std::exchange(over_, true)) return;
    runner_.process().Cancel(timer_);
    runner_.Post([done = std::move(done_), why]() mutable { std::move(done)(std::move(why)); });
    stream_.Close(std::move(why));
  }

  absl::StatusOr<std::string> Result(const absl::Status& status) {
    if (!status.ok()) return status;
    if (!reply_) return Internal("the call ended without an answer");
    return *std::move(reply_);
  }

  const Runner runner_;
  Callback<absl::StatusOr<std::string>> done_;
  sim::Stream stream_;
  std::optional<std::string> reply_;
  TimerId timer_ = TimerId::kNone;
  bool over_ = false;
};

// --- Streams.

class StreamState final : public ClientStream, public std::enable_shared_from_this<StreamState> {
 public:
  StreamState(Runner runner, std::unique_ptr<ClientStreamHandler> handler, size_t max_pending)
      : runner_(runner), max_pending_(max_pending), handler_(std::move(handler)) {}

  void Start(const std::string& address, sim::StreamHead head) {
    const SimProcess& process = runner_.process();
    if (!process.alive()) {
      over_ = true;
      return;
    }
    const Duration timeout = head.timeout;
    stream_ = process.network()->Open(process.machine(), address, std::move(head),
                                      std::make_unique<Ears>(shared_from_this()));
    if (timeout <= Duration::zero()) return;
    process.PostAfter(timeout, [weak = weak_from_this()] {
      if (auto self = weak.lock()) self->End(DeadlineExceeded("Deadline Exceeded"));
    });
  }

  bool Send(std::string message) override {
    if (over_ || half_closed_) return false;
    const size_t pending = stream_.pending_bytes();
    if (pending > 0 && pending + message.size() > max_pending_) return false;
    if (!stream_.Send(std::move(message))) return false;
    // The socket took it at once: that too is told, as by gRPC C++ after each write.
    if (stream_.pending_bytes() == 0 && !std::exchange(drained_owed_, true)) {
      runner_.Post([self = shared_from_this(), handler = handler_] {
        self->drained_owed_ = false;
        if (!self->told_closed_) handler->OnDrained();
      });
    }
    return true;
  }
  void HalfClose() override {
    if (!over_ && !std::exchange(half_closed_, true)) stream_.HalfClose();
  }
  void Cancel() override { End(Cancelled("the caller has cancelled")); }
  size_t pending_bytes() const override { return over_ ? 0 : stream_.pending_bytes(); }

 private:
  class Ears final : public sim::StreamHandler {
   public:
    explicit Ears(std::shared_ptr<StreamState> state) : state_(std::move(state)) {}
    ~Ears() override {
      if (!state_->over_) state_->Drop();
    }
    void OnMessage(std::string message) override { state_->OnMessage(std::move(message)); }
    void OnDrained() override { state_->OnDrained(); }
    void OnClosed(const absl::Status& status) override { state_->OnClosed(status); }

   private:
    const std::shared_ptr<StreamState> state_;
  };

  // Tasks share the handler, so that it goes with them when the process dies: it may own the
  // stream.
  void OnMessage(std::string message) {
    runner_.Run([self = shared_from_this(), handler = handler_, message = std::move(message)] {
      if (!self->told_closed_) handler->OnMessage(message);
    });
  }
  void OnDrained() {
    runner_.Run([self = shared_from_this(), handler = handler_] {
      if (!self->told_closed_) handler->OnDrained();
    });
  }
  void OnClosed(const absl::Status& status) {
    if (!std::exchange(over_, true)) runner_.Run(Closing(status));
  }
  void End(absl::Status why) {
    if (std::exchange(over_, true)) return;
    runner_.Post(Closing(why));
    stream_.Close(std::move(why));
  }
  Task Closing(const absl::Status& status) {
    return [self = shared_from_this(), handler = std::move(handler_), status] {
      self->told_closed_ = true;
      handler->OnClosed(status);
    };
  }
  // The process has died.
  void Drop() {
    over_ = true;
    handler_ = nullptr;
  }

  const Runner runner_;
  const size_t max_pending_;
  std::shared_ptr<ClientStreamHandler> handler_;  // Null once over.
  sim::Stream stream_;
  bool half_closed_ = false;
  bool drained_owed_ = false;
  bool over_ = false;
  bool told_closed_ = false;
};

class SimChannel final : public Channel {
 public:
  SimChannel(SimProcess process, std::string address)
      : Channel(std::move(address)), process_(process) {}

  std::shared_ptr<ClientCall> Unary(std::string_view path, std::string request, CallOptions options,
                                    Callback<absl::StatusOr<std::string>> done) override {
    auto call = std::make_shared<UnaryState>(Runner(process_, options.runner), std::move(done));
    call->Start(address(), HeadOf(path, &options), std::move(request));
    return call;
  }
  std::shared_ptr<ClientStream> OpenStream(std::string_view path, CallOptions options,
                                           std::unique_ptr<ClientStreamHandler> handler,
                                           StreamOptions stream_options) override {
    auto state = std::make_shared<StreamState>(Runner(process_, options.runner), std::move(handler),
                                               stream_options.max_pending_bytes);
    state->Start(address(), HeadOf(path, &options));
    return CancelWhenDropped<ClientStream>(std::move(state));
  }

 private:
  const SimProcess process_;
};

}  // namespace

std::shared_ptr<Channel> SimChannelPool::Get(std::string_view address) {
  std::string key = WithoutScheme(address);
  std::shared_ptr<Channel>& slot = channels_[key];
  if (slot == nullptr) slot = std::make_shared<SimChannel>(process_, key);
  return slot;
}

}  // namespace tikv::rpc
