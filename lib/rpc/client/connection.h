// Http2Connection: one connection to a server, and the calls that share it.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "lib/rpc/client/call.h"
#include "lib/rpc/loop.h"
#include "lib/rpc/resolver.h"
#include "lib/rpc/transport.h"
#include "lib/tls/source.h"

namespace tikv::rpc {

// Belongs to its loop.  Calls may be added while it still connects.  Whatever befalls it ends them
// with Unavailable.
class Http2Connection final : private EventSource,
                              private Timer,
                              public std::enable_shared_from_this<Http2Connection> {
 public:
  static constexpr uint32_t kWindowBytes = 2 << 20;  // Of each response.

  // What the connections of a pool share.  It outlives their Close.
  struct Host {
    ChannelPoolOptions options;
    Loop* loop = nullptr;
    std::shared_ptr<tls::Source> tls;  // Null: plain text.
    // The object stays alive until the end of the loop's turn.
    std::function<void(Http2Connection*, const absl::Status&)> on_closed;
  };

  Http2Connection(const Host* host, std::string address);
  ~Http2Connection() override;

  void Connect(Resolver resolver);
  const std::string& address() const { return address_; }
  // Whether the server has ever answered.
  bool established() const { return established_; }
  bool takes_calls() const;

  // These take effect on the wire with the next Flush.
  void Add(const std::shared_ptr<Http2Call>& call);
  void Update(Http2Call* call);
  void Reset(int32_t stream_id, absl::Status status);
  // Takes no more calls, and closes after the last.
  void Retire() { retired_ = true; }

  // Neither may be called from a call's handler.
  void Flush();
  void Close(const absl::Status& status);

 private:
  friend struct Http2Callbacks;
  enum class State : uint8_t { kConnecting, kConnected, kClosed };

  void OnResolved(Addresses addresses);
  void TryNextAddress(absl::Status last_failure);
  void OnConnected();
  void OnEvents(uint32_t events) override;
  void Read();
  bool FillOutput();
  void WatchForSpace(bool wanted);
  void OnTimer() override;
  void SetTimer(std::chrono::milliseconds delay);
  void Break(std::string_view why);

  Http2Call* Find(int32_t stream_id) const;
  void OnFrame(const nghttp2_frame& frame);
  void OnData(int32_t stream_id, std::string_view bytes);
  void EndCall(int32_t stream_id, absl::Status status);

  const Host& host_;
  Loop& loop_;
  const std::string address_;
  nghttp2_session* const session_;
  State state_ = State::kConnecting;
  HostPort server_;
  std::vector<SocketAddress> untried_;
  std::optional<Transport> transport_;
  std::map<int32_t, std::shared_ptr<Http2Call>> calls_;  // By stream id.
  std::string output_;
  size_t written_ = 0;  // Of `output_`.
  // Of our own certificate.  Only the server can tell whether it matters.
  const char* certificate_fault_ = nullptr;
  bool watches_space_ = false;
  bool established_ = false;
  bool retired_ = false;
  int64_t heard_ns_ = 0;  // When the server last showed life.
  int64_t pinged_ns_ = 0;
};

}  // namespace tikv::rpc
