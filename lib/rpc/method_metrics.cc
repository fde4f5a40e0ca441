#include "lib/rpc/method_metrics.h"

#include <google/protobuf/descriptor.h>

#include <array>
#include <atomic>
#include <string_view>

#include "lib/rpc/method_observer.h"

namespace tikv::rpc {
namespace {

// By absl::StatusCode, which has gRPC's numbers.
constexpr std::string_view kCodes[] = {
    "OK",       "Canceled",       "Unknown",          "InvalidArgument",   "DeadlineExceeded",
    "NotFound", "AlreadyExists",  "PermissionDenied", "ResourceExhausted", "FailedPrecondition",
    "Aborted",  "OutOfRange",     "Unimplemented",    "Internal",          "Unavailable",
    "DataLoss", "Unauthenticated"};

// The labels of a method's metrics.
struct Name {
  std::string type, service, method;
};

// Of "/pdpb.PD/Tso".  A stream's directions are known to its descriptor only.
Name NameOf(const std::string& path, bool unary) {
  const size_t slash = path.rfind('/');
  Name name{.service = path.substr(1, slash - 1), .method = path.substr(slash + 1)};
  const auto* method = google::protobuf::DescriptorPool::generated_pool()->FindMethodByName(
      name.service + "." + name.method);
  if (unary) {
    name.type = "unary";
  } else if (method == nullptr || method->client_streaming() == method->server_streaming()) {
    name.type = "bidi_stream";
  } else {
    name.type = method->client_streaming() ? "client_stream" : "server_stream";
  }
  return name;
}

struct Families {
  explicit Families(metrics::Registry* registry)
      : started(registry->AddCounterFamily("grpc_server_started_total", "Calls started.",
                                           {"grpc_type", "grpc_service", "grpc_method"})),
        handled(
            registry->AddCounterFamily("grpc_server_handled_total", "Calls completed.",
                                       {"grpc_type", "grpc_service", "grpc_method", "grpc_code"})),
        received(registry->AddCounterFamily("grpc_server_msg_received_total",
                                            "Messages from clients.",
                                            {"grpc_type", "grpc_service", "grpc_method"})),
        sent(registry->AddCounterFamily("grpc_server_msg_sent_total", "Messages to clients.",
                                        {"grpc_type", "grpc_service", "grpc_method"})),
        seconds(registry->AddHistogramFamily(
            "grpc_server_handling_seconds", "Duration of calls.",
            {"grpc_type", "grpc_service", "grpc_method"},
            {0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10})) {}

  metrics::Family<metrics::Counter>& started;
  metrics::Family<metrics::Counter>& handled;
  metrics::Family<metrics::Counter>& received;
  metrics::Family<metrics::Counter>& sent;
  metrics::Family<metrics::Histogram>& seconds;
};

// Most of a server's methods are never called: their members are made by the first call, and those
// of codes by the first call that ends so.
class MethodCounts : public MethodObserver {
 public:
  MethodCounts(const Families& families, Name name) : families_(families), name_(std::move(name)) {}

  void OnBegin() override { Of(families_.started, &started_).Add(); }
  void OnReceived() override { Of(families_.received, &received_).Add(); }
  void OnSent() override { Of(families_.sent, &sent_).Add(); }
  void OnEnd(absl::StatusCode code, std::chrono::nanoseconds took) override {
    Of(families_.seconds, &seconds_).Observe(took);
    auto at = static_cast<size_t>(code);
    if (at >= std::size(kCodes)) at = static_cast<size_t>(absl::StatusCode::kUnknown);
    metrics::Counter* handled = handled_[at].load(std::memory_order_acquire);
    if (handled == nullptr) {
      handled = &families_.handled.With({name_.type, name_.service, name_.method, kCodes[at]});
      handled_[at].store(handled, std::memory_order_release);
    }
    handled->Add();
  }

 private:
  template <class M>
  M& Of(metrics::Family<M>& family, std::atomic<M*>* known) {
    M* member = known->load(std::memory_order_acquire);
    if (member == nullptr) {
      member = &family.With({name_.type, name_.service, name_.method});
      known->store(member, std::memory_order_release);
    }
    return *member;
  }

  const Families families_;
  const Name name_;
  std::atomic<metrics::Counter*> started_{nullptr}, received_{nullptr}, sent_{nullptr};
  std::atomic<metrics::Histogram*> seconds_{nullptr};
  std::array<std::atomic<metrics::Counter*>, std::size(kCodes)> handled_{};
};

}  // namespace

void CountMethods(Server* server, metrics::Registry* registry) {
  const Families families(registry);
  ObserveMethods(server, [&families](const std::string& path, bool unary) {
    return std::make_unique<MethodCounts>(families, NameOf(path, unary));
  });
}

}  // namespace tikv::rpc
