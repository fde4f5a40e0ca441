#include "pd/meta/replica/peer_transport.h"

#include <shared_mutex>

#include "lib/base/cluster_format.h"
#include "lib/base/status.h"
#include "lib/rpc/channel.h"
#include "lib/rpc/server.h"
#include "pd/meta/replica/snapshot_receiver.h"
#include "pd/meta/replica/snapshot_sender.h"

namespace tikv::pd::meta {
namespace {

constexpr char kMessagesPath[] = "/tikv.pd.meta.Peer/Messages";
constexpr char kSnapshotPath[] = "/tikv.pd.meta.Peer/Snapshot";
constexpr char kClusterKey[] = "pd-meta-cluster";
constexpr char kFromKey[] = "pd-meta-from";
constexpr char kToKey[] = "pd-meta-to";
constexpr char kUrlKey[] = "pd-meta-url";  // Of the caller.
constexpr std::string_view kRemovedText = "this member was removed from the cluster";

constexpr Duration kReopenInterval = std::chrono::milliseconds(100);
constexpr size_t kMaxPendingBytes = size_t{256} << 20;

std::string HexId(uint64_t id) { return fmt::format("{:x}", id); }

uint64_t FromHexId(std::optional<std::string_view> text) {
  if (!text) return 0;
  return std::strtoull(std::string(*text).c_str(), nullptr, 16);
}

int FormatOfPeer(const rpc::CallContext& context) {
  return FormatOfCaller(context.Find("user-agent").value_or("")).value_or(kCurrentFormat);
}

rpc::Metadata StreamMetadata(const PeerTransportOptions& options, uint64_t to) {
  return {{kClusterKey, HexId(options.cluster_id)},
          {kFromKey, HexId(options.member_id)},
          {kToKey, HexId(to)},
          {kUrlKey, options.url}};
}

}  // namespace

// The receiver, shared with streams that may outlive the transport for a moment.
struct PeerTransport::Shared {
  std::shared_mutex mutex;
  TransportReceiver* receiver = nullptr;
  decltype(PeerTransportDeps::check_format) check_format;

  // Whether the member's messages are welcome.  REQUIRES: called inside With.
  absl::Status CheckSender(uint64_t member, int format) const {
    if (receiver->WasRemoved(member)) return FailedPrecondition("{}", kRemovedText);
    absl::Status fits = check_format(member, format);
    if (fits.ok() || format > kLegacyFormat) return fits;
    // No other text stops a member of 0.1.0: it would reconnect for ever, and log nothing.
    return FailedPrecondition("{} ({})", Message(fits), kRemovedText);
  }

  template <class F>
  void With(F&& f) {
    std::shared_lock lock(mutex);
    if (receiver != nullptr) f(receiver);
  }
};

// The outgoing stream to one member; reopened by the next message after it broke.
class PeerTransport::Link : public std::enable_shared_from_this<Link> {
 public:
  Link(uint64_t to, std::string url, const PeerTransportOptions& options,
       const PeerTransportDeps& deps, std::shared_ptr<Shared> shared)
      : to_(to), url_(std::move(url)), options_(options), deps_(deps), shared_(std::move(shared)) {}

  const std::string& url() const { return url_; }

  void Send(std::string bytes) {
    std::shared_ptr<rpc::ClientStream> stream = Stream();
    if (stream != nullptr) stream->Send(std::move(bytes));
  }

  void Close() {
    std::lock_guard lock(mutex_);
    closed_ = true;
    stream_ = nullptr;
  }

 private:
  class Handler : public rpc::ClientStreamHandler {
   public:
    explicit Handler(std::shared_ptr<Link> link) : link_(std::move(link)) {}
    void OnMessage(std::string_view) override {}
    void OnClosed(const absl::Status& status) override { link_->OnClosed(status); }

   private:
    std::shared_ptr<Link> link_;
  };

  std::shared_ptr<rpc::ClientStream> Stream() {
    std::lock_guard lock(mutex_);
    if (closed_ || stream_ != nullptr) return stream_;
    const MonotonicTime now = deps_.clock->Now();
    if (now - opened_ < kReopenInterval) return nullptr;
    opened_ = now;
    rpc::CallOptions options;
    options.metadata = StreamMetadata(options_, to_);
    stream_ = deps_.channels->Get(url_)->OpenStream(kMessagesPath, std::move(options),
                                                    std::make_unique<Handler>(shared_from_this()),
                                                    {.max_pending_bytes = kMaxPendingBytes});
    return stream_;
  }

  void OnClosed(const absl::Status& status) {
    {
      std::lock_guard lock(mutex_);
      stream_ = nullptr;
      if (closed_) return;
    }
    if (IsServerTooOld(status)) {
      shared_->With([&](TransportReceiver*) { deps_.on_too_old(status); });
    } else if (Message(status).find(kRemovedText) != std::string_view::npos) {
      shared_->With([](TransportReceiver* receiver) { receiver->OnRemoved(); });
    }
    shared_->With([&](TransportReceiver* receiver) { receiver->OnUnreachable(to_); });
  }

  const uint64_t to_;
  const std::string url_;
  const PeerTransportOptions& options_;
  const PeerTransportDeps& deps_;
  const std::shared_ptr<Shared> shared_;
  std::mutex mutex_;
  std::shared_ptr<rpc::ClientStream> stream_;
  MonotonicTime opened_{INT64_MIN / 2};
  bool closed_ = false;
};

namespace {

// Frames from one member.
class MessagesHandler : public rpc::StreamHandler {
 public:
  MessagesHandler(uint64_t from, int format, rpc::ServerStream stream,
                  std::shared_ptr<PeerTransport::Shared> shared)
      : from_(from), format_(format), stream_(std::move(stream)), shared_(std::move(shared)) {}

  void OnMessage(std::string_view bytes) override {
    absl::StatusOr<Frame> frame = DecodeFrame(bytes);
    if (!frame.ok()) return stream_.Finish(frame.status());
    absl::Status welcome;
    shared_->With([&](TransportReceiver* receiver) {
      welcome = shared_->CheckSender(from_, format_);
      if (welcome.ok()) receiver->OnFrame(from_, *std::move(frame));
    });
    if (!welcome.ok()) stream_.Finish(welcome);
  }
  void OnHalfClose() override { stream_.Finish(absl::OkStatus()); }

 private:
  const uint64_t from_;
  const int format_;
  rpc::ServerStream stream_;
  const std::shared_ptr<PeerTransport::Shared> shared_;
};

// Who is at the other end, or why it is not welcome.
absl::StatusOr<uint64_t> Admit(const rpc::CallContext& context, const PeerTransportOptions& options,
                               PeerTransport::Shared* shared) {
  const uint64_t cluster = FromHexId(context.Find(kClusterKey));
  if (cluster != options.cluster_id) {
    return FailedPrecondition(
        "cluster id mismatch: this member belongs to {:x}, the caller to {:x}", options.cluster_id,
        cluster);
  }
  if (const uint64_t to = FromHexId(context.Find(kToKey)); to != options.member_id) {
    return FailedPrecondition("this is member {:x}, not {:x}", options.member_id, to);
  }
  const uint64_t from = FromHexId(context.Find(kFromKey));
  absl::Status welcome;
  shared->With(
      [&](TransportReceiver*) { welcome = shared->CheckSender(from, FormatOfPeer(context)); });
  RETURN_IF_ERROR(welcome);
  return from;
}

}  // namespace

PeerTransport::PeerTransport(PeerTransportOptions options, PeerTransportDeps deps)
    : options_(std::move(options)), deps_(std::move(deps)), shared_(std::make_shared<Shared>()) {
  shared_->check_format = deps_.check_format;
}

PeerTransport::~PeerTransport() { Stop(); }

void PeerTransport::SetReceiver(TransportReceiver* receiver) {
  std::unique_lock lock(shared_->mutex);
  shared_->receiver = receiver;
}

void PeerTransport::Stop() {
  SetReceiver(nullptr);
  std::lock_guard lock(mutex_);
  stopped_ = true;
  for (auto* links : {&links_, &callers_}) {
    for (auto& [id, link] : *links) link->Close();
    links->clear();
  }
  for (const auto& weak : transfers_) {
    if (auto transfer = weak.lock()) transfer->Stop();
  }
}

void PeerTransport::Register(rpc::Server* server) {
  using Handler = std::unique_ptr<rpc::StreamHandler>;
  const auto serve = [this, server](const char* path, auto make) {
    server->RegisterStream(
        path, [this, make](rpc::ServerStream stream, const rpc::CallContext& context) -> Handler {
          const absl::StatusOr<uint64_t> from = Admit(context, options_, shared_.get());
          if (from.ok()) return make(*from, std::move(stream), context);
          stream.Finish(from.status());
          return nullptr;
        });
  };
  serve(
      kMessagesPath,
      [this](uint64_t from, rpc::ServerStream stream, const rpc::CallContext& context) -> Handler {
        AddCaller(from, std::string(context.Find(kUrlKey).value_or("")));
        return std::make_unique<MessagesHandler>(from, FormatOfPeer(context), std::move(stream),
                                                 shared_);
      });
  serve(kSnapshotPath, [this](uint64_t, rpc::ServerStream stream, const rpc::CallContext&) {
    return NewSnapshotReceiver(std::move(stream), deps_.fs, deps_.files, options_.snapshot_dir,
                               [shared = shared_](eraftpb::Message message, std::string path) {
                                 shared->With([&](TransportReceiver* receiver) {
                                   receiver->OnSnapshot(std::move(message), std::move(path));
                                 });
                               });
  });
}

void PeerTransport::AddCaller(uint64_t id, std::string url) {
  std::lock_guard lock(mutex_);
  if (stopped_ || url.empty() || links_.contains(id)) return;
  // More than there can be members; anybody may claim to be one.
  constexpr size_t kMaxCallers = 16;
  if (callers_.size() >= kMaxCallers && !callers_.contains(id)) {
    callers_.extract(callers_.begin()).mapped()->Close();
  }
  std::shared_ptr<Link>& link = callers_[id];
  if (link != nullptr && link->url() == url) return;
  if (link != nullptr) link->Close();
  link = std::make_shared<Link>(id, std::move(url), options_, deps_, shared_);
}

std::shared_ptr<PeerTransport::Link> PeerTransport::LinkTo(uint64_t id) {
  std::lock_guard lock(mutex_);
  for (const auto* links : {&links_, &callers_}) {
    if (auto it = links->find(id); it != links->end()) return it->second;
  }
  return nullptr;
}

void PeerTransport::SetPeers(const PeerUrls& peers) {
  std::lock_guard lock(mutex_);
  if (stopped_) return;
  std::map<uint64_t, std::shared_ptr<Link>> links;
  for (const auto& [id, urls] : peers) {
    if (urls.empty()) continue;
    auto old = links_.find(id);
    links[id] = old != links_.end() && old->second->url() == urls[0]
                    ? old->second
                    : std::make_shared<Link>(id, urls[0], options_, deps_, shared_);
  }
  for (auto& [id, link] : links_) {
    if (auto it = links.find(id); it == links.end() || it->second != link) link->Close();
  }
  links_ = std::move(links);
  for (const auto& [id, link] : links_) {
    if (auto known = callers_.extract(id)) known.mapped()->Close();
  }
}

void PeerTransport::Send(uint64_t to, const Frame& frame) {
  if (std::shared_ptr<Link> link = LinkTo(to)) link->Send(EncodeFrame(frame));
}

void PeerTransport::SendSnapshot(const eraftpb::Message& message,
                                 std::shared_ptr<const engine::Snapshot> state,
                                 std::function<void(bool)> done) {
  const std::shared_ptr<Link> link = LinkTo(message.to());
  if (link == nullptr) return done(false);
  rpc::CallOptions options;
  options.metadata = StreamMetadata(options_, message.to());
  options.timeout = std::chrono::minutes(10);
  std::shared_ptr<SnapshotTransfer> transfer =
      SendSnapshotOver(*deps_.channels->Get(link->url()), kSnapshotPath, std::move(options),
                       deps_.pool, message.SerializeAsString(), std::move(state), std::move(done));
  std::lock_guard lock(mutex_);
  std::erase_if(transfers_, [](const auto& old) { return old.expired(); });
  transfers_.push_back(transfer);
  if (stopped_) transfer->Stop();
}

}  // namespace tikv::pd::meta
