// How an answer gets from its handler, on any thread, to its connection.
#pragma once

#include <atomic>
#include <memory>
#include <string>

#include "lib/http/core.h"

namespace tikv::http {

// What a responder may do to a connection that may be gone: the part of Session without its type.
class Exchange {
 public:
  virtual ~Exchange() = default;
  // All on the I/O thread.
  virtual void SendWhole(Response response) = 0;
  virtual void SendHead(int status, Headers headers) = 0;
  virtual void SendPiece(std::string piece) = 0;
  virtual void EndBody() = 0;
};

// Counts what a body stream has queued; shared by its writer and the connection.
struct StreamState {
  std::atomic<size_t> pending{0};
  std::atomic<bool> broken{false};
};

// Passes what a handler answers to `exchange` on the I/O thread, or to nobody if that is gone.
Responder MakeResponder(std::shared_ptr<ServerCore> core, std::weak_ptr<Exchange> exchange,
                        std::shared_ptr<StreamState> state);

}  // namespace tikv::http
