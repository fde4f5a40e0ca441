// Lets Asio's TLS streams use a context of lib/tls.
#pragma once

#include <openssl/ssl.h>

#include <boost/asio/ssl/context.hpp>

#include "lib/tls/context.h"

namespace tikv::http {

// A stream needs the result only while it is constructed.
inline boost::asio::ssl::context AsioContextOf(const tls::Context& context) {
  SSL_CTX_up_ref(context.native());
  return boost::asio::ssl::context(context.native());
}

}  // namespace tikv::http
