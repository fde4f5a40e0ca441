#include <grpc/support/log.h>
#include <grpcpp/grpcpp.h>

#include "lib/base/cluster_format.h"
#include "lib/base/mutex.h"
#include "lib/base/status.h"
#include "lib/rpc/channel.h"
#include "lib/rpc/channel_state.h"
#include "lib/rpc/tsan.h"

#ifdef __SANITIZE_THREAD__
extern "C" const char* __tsan_default_suppressions() {
  return "race:Status::Unref\nrace:libgrpc\nrace:libgpr\nrace:libabsl\nmutex:libgrpc\ndeadlock:"
         "libgrpc\n"
         "called_from_lib:libgrpc.so\ncalled_from_lib:libgpr.so\n";
}
#endif

namespace tikv::rpc {
namespace {

constexpr int kWindowBytes = 2 << 20;
constexpr std::chrono::milliseconds kResolveInterval{1'000};

// gRPC's log is a server's own (library_log.h), and standard error in a client.
void LogUnusableFiles(const absl::Status& status) {
  if (status.ok()) return;
  gpr_log(GPR_ERROR, "cannot load the new TLS files, keeping the old ones: %s",
          std::string(Message(status)).c_str());
}

std::unique_ptr<tls::Source> SourceForChannels(const TlsFiles& files) {
  if (files.empty()) return nullptr;
  return std::make_unique<tls::Source>(
      tls::SourceOptions{.files = files, .on_reload = LogUnusableFiles});
}

std::shared_ptr<grpc::ChannelCredentials> CredentialsOf(const tls::Pem& pem) {
  return grpc::SslCredentials(
      {.pem_root_certs = pem.ca, .pem_private_key = pem.key, .pem_cert_chain = pem.cert});
}

grpc::ChannelArguments Arguments(const ChannelPoolOptions& o) {
  grpc::ChannelArguments args;
  args.SetUserAgentPrefix(FormatUserAgent());
  auto set = [&args](const char* key, std::chrono::milliseconds v) {
    args.SetInt(key, static_cast<int>(v.count()));
  };
  set(GRPC_ARG_KEEPALIVE_TIME_MS, o.keepalive_interval);
  set(GRPC_ARG_KEEPALIVE_TIMEOUT_MS, o.keepalive_timeout);
  set(GRPC_ARG_INITIAL_RECONNECT_BACKOFF_MS, o.initial_backoff);
  set(GRPC_ARG_MIN_RECONNECT_BACKOFF_MS, o.connect_timeout);  // It is the connect time-out, too.
  set(GRPC_ARG_MAX_RECONNECT_BACKOFF_MS, o.max_backoff);
  // A pod that was restarted has another address.  gRPC would ask for it every 30 s only.
  set(GRPC_ARG_DNS_MIN_TIME_BETWEEN_RESOLUTIONS_MS, kResolveInterval);
  args.SetInt(GRPC_ARG_HTTP2_MAX_PINGS_WITHOUT_DATA, 0);
  args.SetInt(GRPC_ARG_HTTP2_STREAM_LOOKAHEAD_BYTES, kWindowBytes);
  args.SetInt(GRPC_ARG_HTTP2_BDP_PROBE, 0);
  args.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);
  args.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);  // Else Remove would keep the connection.
  args.SetInt(GRPC_ARG_SERVICE_CONFIG_DISABLE_RESOLUTION, 1);
  args.SetMaxReceiveMessageSize(-1);
  args.SetMaxSendMessageSize(-1);
  return args;
}

// The pool holds its channels, which therefore hold its state weakly.
class GrpcChannel final : public Channel {
 public:
  GrpcChannel(const std::shared_ptr<ChannelState>& state, std::string address)
      : Channel(std::move(address)), state_(state) {}

  std::shared_ptr<ClientCall> Unary(std::string_view path, std::string request, CallOptions options,
                                    Callback<absl::StatusOr<std::string>> done) override {
    const std::shared_ptr<ChannelState> state = state_.lock();
    return StartUnary(state, Current(state.get()), path, std::move(request), std::move(options),
                      std::move(done));
  }
  std::shared_ptr<ClientStream> OpenStream(std::string_view path, CallOptions options,
                                           std::unique_ptr<ClientStreamHandler> handler,
                                           StreamOptions stream_options) override {
    const std::shared_ptr<ChannelState> state = state_.lock();
    return StartStream(state, Current(state.get()), path, std::move(options), std::move(handler),
                       stream_options);
  }

 private:
  // A channel of gRPC keeps its certificates, so new ones need a new channel.  That waits until the
  // old one has no connection: the server may not trust them yet.  A new name cannot wait, since a
  // server keeps the connection of a name whose calls it refuses.
  bool CanKeepChannel(const tls::Context* latest) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    if (channel_ == nullptr) return false;
    if (latest == context_.get()) return true;
    return latest->name() == context_->name() && channel_->GetState(false) == GRPC_CHANNEL_READY;
  }

  absl::StatusOr<std::shared_ptr<grpc::Channel>> Current(const ChannelState* state) {
    if (state == nullptr) return Cancelled("the channel pool is being closed");
    const MutexLock lock(&mutex_);
    std::shared_ptr<const tls::Context> context;
    if (state->tls != nullptr) {
      auto loaded = state->tls->Current();
      if (!loaded.ok()) return Unavailable("{}", Message(loaded.status()));
      context = *std::move(loaded);
    }
    if (CanKeepChannel(context.get())) return channel_;
    context_ = std::move(context);
    channel_ = grpc::CreateCustomChannel(
        address(), context_ ? CredentialsOf(context_->pem()) : grpc::InsecureChannelCredentials(),
        Arguments(state->options));
    return channel_;
  }

  const std::weak_ptr<ChannelState> state_;
  Mutex mutex_;
  std::shared_ptr<grpc::Channel> channel_ ABSL_GUARDED_BY(mutex_);
  std::shared_ptr<const tls::Context> context_ ABSL_GUARDED_BY(mutex_);  // That it was made with.
};

}  // namespace

ChannelState::ChannelState(ChannelPoolOptions o)
    : options(std::move(o)), tls(SourceForChannels(options.tls)) {}

void ChannelState::Run() {
  pthread_setname_np(pthread_self(), options.thread_name.substr(0, 15).c_str());
  void* tag;
  bool ok;
  while (queue.Next(&tag, &ok)) {
    TakeFromGrpc(tag);
    static_cast<CompletionTag*>(tag)->Run(ok);
  }
}

bool ChannelState::Register(ClientCall* call) {
  std::lock_guard lock(mutex);
  if (closing) return false;
  live.insert(call);
  return true;
}

void ChannelState::Unregister(ClientCall* call) {
  std::lock_guard lock(mutex);
  live.erase(call);
  if (live.empty()) all_done.notify_all();
}

GrpcChannelPool::GrpcChannelPool(ChannelPoolOptions options)
    : state_(std::make_shared<ChannelState>(std::move(options))) {
  state_->thread = std::thread([state = state_.get()] { state->Run(); });
}

GrpcChannelPool::~GrpcChannelPool() {
  {
    std::unique_lock lock(state_->mutex);
    state_->closing = true;
    for (ClientCall* call : state_->live) call->Cancel();
    state_->all_done.wait(lock, [this] { return state_->live.empty(); });
  }
  state_->queue.Shutdown();
  state_->thread.join();
}

std::shared_ptr<Channel> GrpcChannelPool::Get(std::string_view address) {
  std::string key = WithoutScheme(address);
  std::lock_guard lock(state_->mutex);
  std::shared_ptr<Channel>& slot = state_->channels[key];
  if (slot == nullptr) slot = std::make_shared<GrpcChannel>(state_, key);
  return slot;
}

void GrpcChannelPool::Remove(std::string_view address) {
  std::shared_ptr<Channel> removed;
  std::lock_guard lock(state_->mutex);
  auto it = state_->channels.find(WithoutScheme(address));
  if (it == state_->channels.end()) return;
  removed = std::move(it->second);
  state_->channels.erase(it);
}

}  // namespace tikv::rpc
