// A connected, non-blocking socket, plain or under TLS.
#pragma once

#include <absl/status/statusor.h>
#include <sys/uio.h>

#include <cstddef>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "lib/tls/context.h"
#include "lib/tls/peer.h"

typedef struct ssl_st SSL;
typedef struct ssl_ctx_st SSL_CTX;

namespace tikv::rpc {

// What a tls::Context needs for the sessions of a Transport.
void PrepareForTransport(SSL_CTX* context);

// Owns the socket.  Not thread-safe.
class Transport {
 public:
  explicit Transport(int fd) : fd_(fd) {}
  ~Transport();
  Transport(const Transport&) = delete;
  Transport& operator=(const Transport&) = delete;

  // From here on TLS.  The handshake happens in Read.  ALPN selects h2, or http/1.1 if told so.
  // `files` says which clients are allowed, and must outlive the handshake.
  void StartTls(const tls::Context& context, const tls::Files* files, bool select_http1 = false);
  // The same as a client, which accepts only a certificate for `host`, a name or an address.
  void StartClientTls(const tls::Context& context, const std::string& host);
  // Whether bytes may be written: always without TLS.
  bool handshaken() const { return !tls_ || handshaken_; }
  // A server's client, after the handshake.
  const tls::Peer& peer() const { return peer_; }
  // Why the handshake failed.
  const std::string& tls_error() const { return tls_error_; }

  // Bytes, or one of these.
  static constexpr long kAgain = -1;
  static constexpr long kClosed = -2;    // By the peer, or broken.
  static constexpr long kTlsError = -3;  // Handshake failed or refused.
  long Read(char* buffer, size_t size);
  long Write(std::string_view data);
  // Several pieces at once; plain only.
  long Write(std::span<const iovec> pieces);
  // How many bytes are in the socket.
  size_t Unread() const;
  bool tls() const { return tls_; }
  // What is in the socket, without taking it; plain only.
  long Peek(char* buffer, size_t size);
  // Says that nothing follows.  Reading goes on, but only by Discard.
  void CloseWrite();
  // Takes bytes from the socket as they are, also under TLS.
  long Discard(char* buffer, size_t size);
  // TLS wants to write in order to go on reading.
  bool read_wants_write() const { return read_wants_write_; }
  // Decrypted bytes that no readiness event will announce.
  bool HasBuffered() const;

  int fd() const { return fd_; }
  int Release();                          // Gives the socket away.
  std::shared_ptr<SSL> ReleaseSession();  // And its TLS session; null if there is none.

 private:
  void NewSession(const tls::Context& context);
  long Handshake();
  absl::Status CheckPeer();

  int fd_;
  SSL* ssl_ = nullptr;
  const tls::Files* server_files_ = nullptr;  // Null in a client.
  tls::Peer peer_;
  std::string tls_error_;
  bool tls_ = false;
  bool handshaken_ = false;
  bool write_closed_ = false;
  bool read_wants_write_ = false;
};

// Whether a TLS ClientHello offers `protocol` by ALPN.  kIncomplete: needs more bytes.
enum class AlpnOffer { kYes, kNo, kIncomplete };
AlpnOffer ClientHelloOffers(std::string_view bytes, std::string_view protocol);

}  // namespace tikv::rpc
