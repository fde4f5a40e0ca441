// A connected, non-blocking socket, plain or under TLS.
#pragma once

#include <absl/status/statusor.h>
#include <sys/uio.h>

#include <cstddef>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "lib/rpc/certificate_validity.h"
#include "lib/rpc/options.h"

typedef struct ssl_st SSL;
typedef struct ssl_ctx_st SSL_CTX;

namespace tikv::rpc {

// One side's certificate and rules for peers.  Immutable, shared by connections.
class TlsContext {
 public:
  static absl::StatusOr<std::shared_ptr<TlsContext>> Load(const TlsFiles& files);
  // For connections that we make.  Without a CA file servers need a certificate that the machine
  // trusts; a certificate of our own is optional.  `allowed_names` is for servers.
  static absl::StatusOr<std::shared_ptr<TlsContext>> LoadForClient(const TlsFiles& files);
  ~TlsContext();
  TlsContext(const TlsContext&) = delete;
  TlsContext& operator=(const TlsContext&) = delete;

  SSL* NewSession(int fd) const;
  // Accepts only a certificate for `host`, a name or an address.
  SSL* NewClientSession(int fd, const std::string& host) const;
  // Whether the peer's certificate may be served.
  bool Allows(SSL* ssl) const;
  // Of a context from Load.
  const CertificateValidity& validity() const { return validity_; }

 private:
  explicit TlsContext(SSL_CTX* context, std::vector<std::string> allowed_names)
      : context_(context), allowed_names_(std::move(allowed_names)) {}
  SSL_CTX* context_;
  std::vector<std::string> allowed_names_;
  CertificateValidity validity_;
};

// Owns the socket.  Not thread-safe.
class Transport {
 public:
  explicit Transport(int fd) : fd_(fd) {}
  ~Transport();
  Transport(const Transport&) = delete;
  Transport& operator=(const Transport&) = delete;

  // From here on TLS.  The handshake happens in Read.  ALPN selects h2, or http/1.1 if told so.
  void StartTls(std::shared_ptr<TlsContext> context, bool select_http1 = false);
  // The same as a client of `host`.
  void StartClientTls(std::shared_ptr<TlsContext> context, const std::string& host);
  // Whether bytes may be written: always without TLS.
  bool handshaken() const { return tls_ == nullptr || handshaken_; }
  // Of the peer's verified certificate; "" without one.
  std::string PeerCommonName() const;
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
  bool tls() const { return tls_ != nullptr; }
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
  long Handshake();

  int fd_;
  SSL* ssl_ = nullptr;
  std::shared_ptr<TlsContext> tls_;
  std::string tls_error_;
  bool handshaken_ = false;
  bool write_closed_ = false;
  bool read_wants_write_ = false;
};

// Whether a TLS ClientHello offers `protocol` by ALPN.  kIncomplete: needs more bytes.
enum class AlpnOffer { kYes, kNo, kIncomplete };
AlpnOffer ClientHelloOffers(std::string_view bytes, std::string_view protocol);

}  // namespace tikv::rpc
