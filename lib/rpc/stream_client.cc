#include "lib/rpc/stream_client.h"

#include <algorithm>

#include "lib/base/check.h"
#include "lib/base/status.h"
#include "lib/rpc/stream_client_state.h"
#include "lib/rpc/stream_connection.h"
#include "lib/rpc/transport.h"

namespace tikv::rpc {
namespace {

constexpr std::chrono::minutes kSlowestKeepalive{10};

std::unique_ptr<tls::Source> SourceForStreams(const TlsFiles& files) {
  if (files.empty()) return nullptr;
  return std::make_unique<tls::Source>(
      tls::SourceOptions{.files = files, .prepare = PrepareForTransport});
}

}  // namespace

// The thread has little to do and nobody waits for it: it does not poll.
StreamClientState::StreamClientState(StreamClientOptions o)
    : options(std::move(o)),
      tls(SourceForStreams(options.tls)),
      loop(options.thread_name, std::chrono::microseconds(0)) {}

std::chrono::milliseconds StreamClientState::KeepaliveInterval(const std::string& address) const {
  const auto it = slower_.find(address);
  return it == slower_.end() ? options.keepalive_interval : it->second;
}

void StreamClientState::OnTooManyPings(const std::string& address) {
  const std::chrono::milliseconds doubled = KeepaliveInterval(address) * 2;
  slower_[address] = std::min<std::chrono::milliseconds>(doubled, kSlowestKeepalive);
}

Http2StreamClient::Http2StreamClient(StreamClientOptions options)
    : state_(std::make_unique<StreamClientState>(std::move(options))) {
  state_->loop.Start();
}

Http2StreamClient::~Http2StreamClient() {
  state_->loop.mailbox()->Post(Task([state = state_.get()] {
    state->closing = true;
    while (!state->streams.empty()) {
      (*state->streams.begin())->End(Cancelled("the stream client is being closed"));
    }
  }));
  state_->loop.Stop();
}

std::shared_ptr<OutgoingStream> Http2StreamClient::Open(
    std::string_view address, std::string_view path, CallOptions options,
    std::unique_ptr<ClientStreamHandler> handler, StreamOptions stream_options) {
  CHECK(!options.wait_for_ready) << "streams do not wait for a connection";
  auto connection =
      std::make_shared<StreamConnection>(state_.get(), std::string(address), std::string(path),
                                         std::move(options), std::move(handler), stream_options);
  state_->loop.mailbox()->Post(Task([connection] { connection->Start(); }));
  return CancelWhenDropped<OutgoingStream>(std::move(connection));
}

}  // namespace tikv::rpc
