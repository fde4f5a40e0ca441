#include "server/service/change_data_service.h"

#include <absl/strings/ascii.h>
#include <absl/strings/str_split.h>

#include "lib/base/status.h"
#include "lib/rpc/typed.h"
#include "proto/extension_fields.h"
#include "server/service/tenant_calls.h"

namespace tikv::server {
namespace {

using cdcpb::ChangeDataRequest;

class RpcFeedSink final : public cdc::FeedSink {
 public:
  explicit RpcFeedSink(rpc::ServerStream stream) : stream_(std::move(stream)) {}

  size_t Send(const cdcpb::ChangeDataEvent& message) override {
    std::string framed = rpc::SerializeFramed(message);
    const size_t bytes = framed.size();
    stream_.SendFramed(std::move(framed));
    return bytes;
  }
  size_t pending_bytes() const override { return stream_.pending_bytes(); }
  void Resume() override { stream_.Resume(); }
  void Finish() override { stream_.Finish(absl::OkStatus()); }

 private:
  const rpc::ServerStream stream_;
};

cdcpb::ChangeDataEvent StaleRegionEvent(const ChangeDataRequest& request) {
  cdcpb::ChangeDataEvent message;
  cdcpb::Event* event = message.add_events();
  event->set_region_id(request.region_id());
  event->set_request_id(request.request_id());
  event->mutable_error()->mutable_epoch_not_match();
  return message;
}

// Hands over the requests that came together, and takes no more until the feed has dealt with them.
class FeedHandler final : public rpc::TypedStreamHandler<ChangeDataRequest> {
 public:
  FeedHandler(cdc::ChangeFeed* feed, const TenantDependencies* tenants, rpc::ServerStream stream,
              bool multiplexed)
      : feed_(*feed),
        tenants_(tenants),
        stream_(stream),
        id_(feed->Open(
            std::make_unique<RpcFeedSink>(std::move(stream)), multiplexed,
            tenants == nullptr ? "" : tenants->authorizer->Identify(stream_.context()).tenant())) {}

  void OnMessage(const ChangeDataRequest& request) override {
    constexpr size_t kMaxBatch = 1024;
    if (!Admit(request)) return;
    requests_.push_back(request);
    if (requests_.size() == kMaxBatch) OnCaughtUp();
  }
  void OnCaughtUp() override {
    if (requests_.empty()) return;
    stream_.Pause();
    feed_.OnRequests(id_, std::exchange(requests_, {}));
  }
  void OnHalfClose() override {
    OnCaughtUp();
    feed_.OnHalfClose(id_);
  }
  void OnDrained() override { feed_.OnDrained(id_); }
  void OnClosed(const absl::Status&) override { feed_.Close(id_); }

 private:
  bool Admit(const ChangeDataRequest& request) {
    std::optional<TenantGate> gate;
    OpenGate(tenants_, stream_.context(), &gate);
    if (!gate || request.has_deregister() || request.has_notify_txn_status()) return true;
    const TenantVerdict verdict =
        gate->Check({.action = "event_feed",
                     .region = {request.region_id(), request.region_epoch().version()},
                     .raw = ExtensionOf<replicapb::SubscriptionFields>(request).live_raw(),
                     .raw_ranges = {{request.start_key(), request.end_key()}}});
    if (!verdict.refusal.ok())
      stream_.Finish(absl::PermissionDeniedError(verdict.refusal.message()));
    if (verdict.stale) stream_.SendFramed(rpc::SerializeFramed(StaleRegionEvent(request)));
    return verdict.allowed();
  }

  cdc::ChangeFeed& feed_;
  const TenantDependencies* const tenants_;
  const rpc::ServerStream stream_;
  const uint64_t id_;
  std::vector<ChangeDataRequest> requests_;
};

absl::StatusOr<bool> AsksForMultiplexing(const rpc::CallContext& context) {
  const std::string features(context.Find("features").value_or(""));
  bool multiplexed = false;
  for (const absl::string_view feature : absl::StrSplit(features, ',', absl::SkipWhitespace())) {
    if (absl::StripAsciiWhitespace(feature) != "stream-multiplexing") {
      return absl::UnimplementedError("the only known feature is stream-multiplexing");
    }
    multiplexed = true;
  }
  return multiplexed;
}

}  // namespace

void RegisterChangeData(rpc::Server* server, cdc::ChangeFeed* feed,
                        const TenantDependencies* tenants) {
  constexpr size_t kMaxRequestBytes = 128 << 10;
  for (const bool v2 : {false, true}) {
    const std::string path = v2 ? "/cdcpb.ChangeData/EventFeedV2" : "/cdcpb.ChangeData/EventFeed";
    rpc::Stream<ChangeDataRequest, cdcpb::ChangeDataEvent>(
        *server, path,
        [feed, tenants, v2](const rpc::TypedStream<cdcpb::ChangeDataEvent>& stream,
                            const rpc::CallContext& context) -> std::unique_ptr<FeedHandler> {
          const absl::StatusOr<bool> multiplexed = v2 ? AsksForMultiplexing(context) : false;
          if (multiplexed.ok())
            return std::make_unique<FeedHandler>(feed, tenants, stream.raw(), *multiplexed);
          stream.Finish(multiplexed.status());
          return nullptr;
        });
    server->LimitMessages(path, kMaxRequestBytes);
  }
}

}  // namespace tikv::server
