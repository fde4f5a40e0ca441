// Outgoing streams over an HTTP/2 client of our own: for what is hot and long-lived, as Raft
// messages are.  channel.h is for everything else.
//
//   Http2StreamClient client(options);             // One per process: one thread, mostly asleep.
//   auto stream = client.Open("127.0.0.1:20160", "/tikvpb.Tikv/BatchRaft", {}, handler);
//   stream->Queue(&framed);                        // As often as wanted,
//   stream->Flush();                               // then one write for all.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "lib/rpc/channel.h"

namespace tikv::rpc {

struct StreamClientState;  // Internal.

// The sending side.  Thread-safe.  Dropping the last reference cancels.
class OutgoingStream : public ClientStream {
 public:
  // As Send, but nothing goes out before Flush, and the message stands after five bytes of room
  // (SerializeFramed).  Takes the bytes and leaves an empty string, often with memory to reuse;
  // when refused, *framed is as it was.
  virtual bool Queue(std::string* framed) = 0;
  // Writes what is queued: up to half a MiB on the calling thread, without waiting for the socket,
  // the rest on the client's.  Send flushes by itself.
  virtual void Flush() = 0;
};

// What all streams of a client share.
struct StreamClientOptions {
  TlsFiles tls;
  std::string thread_name = "grpc-raft";
  // Nothing heard for so long: a ping; no answer to it: the stream ends.  Until then a store that
  // came back after a power cut gets no votes from this one.
  std::chrono::milliseconds keepalive_interval{3'000};
  std::chrono::milliseconds keepalive_timeout{2'000};
  // From Open to the peer's first words, HTTP/2's SETTINGS.
  std::chrono::milliseconds connect_timeout{2'000};
  size_t max_answer_bytes = size_t{4} << 20;
};

// Opens streams.  A port: lib/rpc/sim has the simulated body.  Thread-safe.
class StreamClient {
 public:
  virtual ~StreamClient() = default;

  // Client streaming or bidirectional; `handler` lives until after OnClosed, which says UNAVAILABLE
  // for whatever befalls the connection.  OnDrained is told only of bytes that had to wait.
  // `address` as for ChannelPool; options.wait_for_ready is not for streams.  A failed stream is
  // not opened again: that, and how soon, is for the caller to say.
  virtual std::shared_ptr<OutgoingStream> Open(std::string_view address, std::string_view path,
                                               CallOptions options,
                                               std::unique_ptr<ClientStreamHandler> handler,
                                               StreamOptions stream_options = {}) = 0;
};

// Whether a stream ended because the TLS handshake with a listening peer failed on either side.
bool IsTlsFailure(const absl::Status& status);

// Every stream has a connection of its own, so that none waits behind another one's bytes.
//
// The calling thread serialises and writes; the client's thread ("grpc-raft") connects, reads
// (window updates, answers to pings), goes on with writes that the socket did not take whole, and
// looks after time-outs.
class Http2StreamClient final : public StreamClient {
 public:
  explicit Http2StreamClient(StreamClientOptions options = {});
  // Ends what is under way with CANCELLED, tells the handlers, and joins.
  ~Http2StreamClient() override;
  Http2StreamClient(const Http2StreamClient&) = delete;
  Http2StreamClient& operator=(const Http2StreamClient&) = delete;

  std::shared_ptr<OutgoingStream> Open(std::string_view address, std::string_view path,
                                       CallOptions options,
                                       std::unique_ptr<ClientStreamHandler> handler,
                                       StreamOptions stream_options = {}) override;

 private:
  std::unique_ptr<StreamClientState> state_;
};

}  // namespace tikv::rpc
