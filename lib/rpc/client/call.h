// Http2Call: one outgoing call of an Http2ChannelPool.  A unary call is a stream of one message.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "lib/base/mutex.h"
#include "lib/rpc/channel.h"
#include "lib/rpc/client_headers.h"
#include "lib/rpc/message_reader.h"
#include "lib/rpc/timer_heap.h"

namespace tikv::rpc {

class Http2Connection;

// The public interfaces only note what is wanted and ask for attention, so handlers may use them
// from within nghttp2's callbacks.  All else runs on the loop.
class Http2Call final : public ClientStream,
                        public ClientCall,
                        public Timer,
                        public std::enable_shared_from_this<Http2Call> {
 public:
  // What to call, and whom to tell.
  struct Spec {
    std::string address;
    std::string path;
    CallOptions options;
    std::unique_ptr<ClientStreamHandler> handler;
    size_t max_pending_bytes = 0;
    // Has the loop look at the call soon.  Thread-safe.
    std::function<void(std::shared_ptr<Http2Call>)> attend;
  };
  // What has happened since the loop last looked.
  struct News {
    bool cancelled = false;
    size_t credit = 0;  // Received bytes that the handler is done with.
  };

  // Asks for no attention before the first TakeNews.
  explicit Http2Call(Spec spec) : spec_(std::move(spec)) {}

  bool Send(std::string message) override;
  void HalfClose() override;
  void Cancel() override;
  size_t pending_bytes() const override;

  const Spec& spec() const { return spec_; }
  // Null before Attach and after End.
  Http2Connection* connection() const { return connection_; }
  int32_t stream_id() const { return stream_id_; }
  bool ended() const;
  void Attach(Http2Connection* connection, int32_t stream_id);
  News TakeNews();

  // As nghttp2_data_source_read_callback.
  ssize_t ReadBody(uint8_t* buffer, size_t size, uint32_t* flags);
  ResponseHeaders& response() { return response_; }
  // Returns the flow-control credit that is due now.
  absl::StatusOr<size_t> OnData(std::string_view bytes);
  absl::Status Outcome(uint32_t error_code) const;
  void OnTimer() override;
  // Tells the handler.  Idempotent.
  void End(absl::Status status);

 private:
  void AskForAttention() ABSL_LOCKS_EXCLUDED(mutex_);
  void Deliver(std::string_view message, std::string* owned);
  void OnDelivered();
  void Tell(Task task) const;

  const Spec spec_;
  Http2Connection* connection_ = nullptr;
  int32_t stream_id_ = 0;
  ResponseHeaders response_;
  MessageReader reader_;

  mutable Mutex mutex_;
  std::string body_ ABSL_GUARDED_BY(mutex_);  // Messages with their prefixes.
  size_t body_read_ ABSL_GUARDED_BY(mutex_) = 0;
  bool half_closed_ ABSL_GUARDED_BY(mutex_) = false;
  bool cancelled_ ABSL_GUARDED_BY(mutex_) = false;
  bool ended_ ABSL_GUARDED_BY(mutex_) = false;
  bool has_asked_ ABSL_GUARDED_BY(mutex_) = true;
  // While messages wait for the runner, no credit is returned.  That bounds their memory.
  size_t undelivered_ ABSL_GUARDED_BY(mutex_) = 0;
  size_t withheld_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace tikv::rpc
