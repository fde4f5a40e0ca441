// One outgoing stream and the connection that it has for itself.
#pragma once

#include <absl/status/status.h>
#include <nghttp2/nghttp2.h>

#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "lib/rpc/client_headers.h"
#include "lib/rpc/gather.h"
#include "lib/rpc/loop.h"
#include "lib/rpc/message_reader.h"
#include "lib/rpc/resolver.h"
#include "lib/rpc/stream_client.h"
#include "lib/rpc/transport.h"

namespace tikv::rpc {

struct StreamClientState;

// Queue, Flush, Cancel and their like come from any thread; what the socket says, timers and the
// end come on the loop.  `mutex_` guards nghttp2's session, the socket and all that is queued;
// handlers are called without it.  Its code is spread over
//   stream_connection.cc  life, connecting, time-outs
//   stream_session.cc     nghttp2's callbacks, gRPC's answer
//   stream_output.cc      from Queue to the socket
class StreamConnection final : public EventSource,
                               public Timer,
                               public OutgoingStream,
                               public std::enable_shared_from_this<StreamConnection> {
 public:
  StreamConnection(StreamClientState* client, std::string address, std::string path,
                   CallOptions options, std::unique_ptr<ClientStreamHandler> handler,
                   StreamOptions stream_options);
  ~StreamConnection() override;

  // On the loop.
  void Start();
  void End(absl::Status status);
  void OnEvents(uint32_t events) override;
  void OnTimer() override;

  // Any thread.
  bool Queue(std::string* framed) override;
  bool Send(std::string message) override;
  void Flush() override;
  void HalfClose() override;
  void Cancel() override;
  size_t pending_bytes() const override;

 private:
  friend struct StreamCallbacks;
  enum class State { kNew, kResolving, kConnecting, kHandshaking, kOpen, kClosed };

  // Runs `step` on the loop under the mutex, closes if that was the end, then tells the handler.
  template <class Step>
  void OnLoop(Step step);
  void PostToLoop();  // Has the loop see to what another thread left for it.
  // Has the stream end once OnLoop's step is over.  The first reason stays.
  void Finish(absl::Status status);
  void Tell(Task task) { told_.push_back(std::move(task)); }
  void Close(const absl::Status& status);

  // stream_connection.cc
  void OnResolved(Addresses addresses);
  void ConnectNext();
  void OnConnected();
  void Handshake();
  void ReadSome();
  void Schedule();
  void CheckTimeouts();

  // stream_session.cc
  void OpenSession();
  bool SubmitRequest();
  void Receive(std::string_view bytes);
  int OnHeader(std::string_view name, std::string_view value);
  void OnFrame(const nghttp2_frame& frame);
  void OnGoAway(const nghttp2_goaway& frame);
  void OnData(std::string_view bytes);
  void OnStreamClosed(uint32_t error_code);
  absl::Status Outcome(uint32_t error_code) const;
  void Consumed(size_t bytes);

  // stream_output.cc
  bool Admit(size_t bytes);
  void FlushLocked();
  bool WriteIsFull() const;
  void WriteGathered();
  bool WriteLeftover();
  void OnWritable();
  void UpdateInterest();
  void SayGoodbye();
  long ProvideData(size_t max_bytes, uint32_t* flags);
  int SendData(const uint8_t* frame_header, size_t bytes);
  size_t QueuedLocked() const { return out_.size() - out_at_; }
  size_t PendingLocked() const { return QueuedLocked() + leftover_.size() - leftover_at_; }

  StreamClientState* const client_;  // Not used once closed.
  const std::shared_ptr<Mailbox> mailbox_;
  const std::string address_;
  const std::string path_;
  const CallOptions options_;
  const std::unique_ptr<ClientStreamHandler> handler_;
  const size_t max_pending_;

  mutable std::mutex mutex_;
  State state_ = State::kNew;
  std::optional<absl::Status> end_;
  bool cancelled_ = false;
  std::vector<Task> told_;
  nghttp2_session* session_ = nullptr;
  int32_t stream_id_ = -1;
  std::optional<Transport> transport_;

  // Output.
  std::string out_;  // Messages with their prefixes, of which out_at_ bytes are in frames.
  size_t out_at_ = 0;
  Gather gather_;         // Frames of this write.
  std::string leftover_;  // Frames that the socket did not take.
  size_t leftover_at_ = 0;
  bool more_ = false;      // A write's worth is full: the loop goes on.
  bool deferred_ = false;  // nghttp2 waits for more output.
  bool half_closed_ = false;
  bool want_write_ = false;  // Registered for EPOLLOUT.
  bool waited_ = false;      // Bytes had to wait: the handler is owed OnDrained.

  // Input.
  MessageReader reader_;
  size_t unconsumed_ = 0;  // Bytes of answers whose credit was not returned.
  ResponseHeaders response_;
  bool settled_ = false;   // The peer's SETTINGS have come.
  bool answered_ = false;  // The peer has said all.

  // The loop's own.
  HostPort where_;
  std::vector<SocketAddress> addresses_;
  size_t next_address_ = 0;
  std::string connect_error_;
  int64_t started_ns_ = 0;
  int64_t last_read_ns_ = 0;
  int64_t last_progress_ns_ = 0;  // Of left-over output.
  int64_t ping_sent_ns_ = 0;      // 0: none under way.
};

}  // namespace tikv::rpc
