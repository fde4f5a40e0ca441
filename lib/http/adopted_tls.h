// AdoptedTls: an Asio stream over a TLS session whose handshake somebody else has done.
#pragma once

#include <openssl/err.h>
#include <openssl/ssl.h>

#include <boost/asio/post.hpp>
#include <boost/beast/core/buffer_traits.hpp>
#include <boost/beast/core/buffers_prefix.hpp>

#include "lib/http/core.h"

namespace tikv::http {

// Asio's own TLS stream cannot take a session over.  Not thread-safe.  A handler must keep the
// stream alive until it has run.
class AdoptedTls {
 public:
  using executor_type = Socket::executor_type;  // NOLINT(readability-identifier-naming): Asio's.

  // `session` reads and writes `socket`, which does not block.
  AdoptedTls(Socket socket, std::shared_ptr<SSL> session)
      : socket_(std::move(socket)), session_(std::move(session)) {}

  // NOLINTBEGIN(readability-identifier-naming): Asio's names.
  executor_type get_executor() { return socket_.get_executor(); }
  Socket& next_layer() { return socket_; }
  SSL* native_handle() { return session_.get(); }

  template <class Buffers, class Handler>
  void async_read_some(const Buffers& buffers, Handler&& handler) {
    Transfer(SSL_read_ex, boost::beast::buffers_front(buffers), std::forward<Handler>(handler));
  }
  template <class Buffers, class Handler>
  void async_write_some(const Buffers& buffers, Handler&& handler) {
    Transfer(SSL_write_ex, boost::beast::buffers_front(buffers), std::forward<Handler>(handler));
  }
  // NOLINTEND(readability-identifier-naming)

 private:
  template <class Function, class Buffer, class Handler>
  void Transfer(Function function, Buffer buffer, Handler handler) {
    boost::system::error_code error;
    size_t bytes = 0;
    ERR_clear_error();
    if (!socket_.is_open()) {  // Its number may be another connection's by now.
      error = boost::asio::error::operation_aborted;
    } else if (buffer.size() > 0 &&
               function(session_.get(), buffer.data(), buffer.size(), &bytes) != 1) {
      const int why = SSL_get_error(session_.get(), 0);
      if (why == SSL_ERROR_WANT_READ || why == SSL_ERROR_WANT_WRITE) {
        auto retry = [=, this,
                      handler = std::move(handler)](boost::system::error_code failure) mutable {
          failure ? handler(failure, size_t{0}) : Transfer(function, buffer, std::move(handler));
        };
        return socket_.async_wait(
            why == SSL_ERROR_WANT_READ ? Socket::wait_read : Socket::wait_write, std::move(retry));
      }
      error = boost::asio::error::eof;
    }
    boost::asio::post(get_executor(),
                      [=, handler = std::move(handler)]() mutable { handler(error, bytes); });
  }

  Socket socket_;
  const std::shared_ptr<SSL> session_;
};

}  // namespace tikv::http
