#include "lib/rpc/transport.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>

#include "lib/base/status.h"

namespace tikv::rpc {
namespace {

constexpr unsigned char kAlpnH2[] = "\x02h2";
constexpr unsigned kAlpnH2Bytes = 3;
constexpr unsigned char kAlpnHttp1[] = "\x08http/1.1";

long Receive(int fd, char* buffer, size_t size, int flags) {
  const ssize_t n = recv(fd, buffer, size, flags);
  if (n > 0) return n;
  return n < 0 && (errno == EAGAIN || errno == EINTR) ? Transport::kAgain : Transport::kClosed;
}

std::string TlsErrorText() {
  char text[256] = "unknown";
  if (unsigned long error = ERR_get_error(); error != 0)
    ERR_error_string_n(error, text, sizeof(text));
  ERR_clear_error();
  return text;
}

// A session's application data is the protocol to select, with its length first.  Null: h2.
int SelectAlpn(SSL* ssl, const unsigned char** out, unsigned char* out_size,
               const unsigned char* in, unsigned in_size, void*) {
  unsigned char* chosen = nullptr;
  const auto* wanted = static_cast<const unsigned char*>(SSL_get_app_data(ssl));
  if (wanted == nullptr) wanted = kAlpnH2;
  if (SSL_select_next_proto(&chosen, out_size, wanted, 1U + wanted[0], in, in_size) !=
      OPENSSL_NPN_NEGOTIATED) {
    return SSL_TLSEXT_ERR_ALERT_FATAL;
  }
  *out = chosen;
  return SSL_TLSEXT_ERR_OK;
}

}  // namespace

void PrepareForTransport(SSL_CTX* context) {
  SSL_CTX_set_mode(context, SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER |
                                SSL_MODE_RELEASE_BUFFERS);
  SSL_CTX_set_alpn_select_cb(context, SelectAlpn, nullptr);  // As a server.
  SSL_CTX_set_alpn_protos(context, kAlpnH2, kAlpnH2Bytes);   // As a client.
}

Transport::~Transport() {
  if (ssl_ != nullptr) {
    if (handshaken_ && !write_closed_) SSL_shutdown(ssl_);
    SSL_free(ssl_);
  }
  if (fd_ >= 0) close(fd_);
}

void Transport::NewSession(const tls::Context& context) {
  tls_ = true;
  ssl_ = SSL_new(context.native());
  if (ssl_ != nullptr) SSL_set_fd(ssl_, fd_);
}

void Transport::StartTls(const tls::Context& context, const tls::Files* files, bool select_http1) {
  server_files_ = files;
  NewSession(context);
  if (ssl_ == nullptr) return;
  SSL_set_accept_state(ssl_);
  if (select_http1) SSL_set_app_data(ssl_, const_cast<unsigned char*>(kAlpnHttp1));
}

void Transport::StartClientTls(const tls::Context& context, const std::string& host) {
  NewSession(context);
  if (ssl_ == nullptr) return;
  SSL_set_connect_state(ssl_);
  // An address has no server name to indicate, and is looked for among the certificate's addresses.
  if (X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(ssl_), host.c_str()) != 1) {
    SSL_set1_host(ssl_, host.c_str());
    SSL_set_tlsext_host_name(ssl_, host.c_str());
  }
  ERR_clear_error();
}

absl::Status Transport::CheckPeer() {
  if (server_files_ != nullptr) {
    ASSIGN_OR_RETURN(peer_, tls::AdmitClient(ssl_, *server_files_));
    return absl::OkStatus();
  }
  const unsigned char* chosen = nullptr;
  unsigned size = 0;
  SSL_get0_alpn_selected(ssl_, &chosen, &size);
  const bool h2 = size + 1 == kAlpnH2Bytes && std::equal(chosen, chosen + size, kAlpnH2 + 1);
  return h2 ? absl::OkStatus() : Unavailable("the peer does not speak HTTP/2");
}

int Transport::Release() { return std::exchange(fd_, -1); }

std::shared_ptr<SSL> Transport::ReleaseSession() {
  if (ssl_ == nullptr) return nullptr;
  handshaken_ = false;
  return {std::exchange(ssl_, nullptr), SSL_free};
}

bool Transport::HasBuffered() const { return ssl_ != nullptr && SSL_pending(ssl_) > 0; }

long Transport::Handshake() {
  ERR_clear_error();
  int result = SSL_do_handshake(ssl_);
  if (result == 1) {
    handshaken_ = true;
    const absl::Status accepted = CheckPeer();
    if (accepted.ok()) return 0;
    tls_error_ = Message(accepted);
    return kTlsError;
  }
  int error = SSL_get_error(ssl_, result);
  read_wants_write_ = error == SSL_ERROR_WANT_WRITE;
  if (error == SSL_ERROR_WANT_READ || error == SSL_ERROR_WANT_WRITE) return kAgain;
  const bool cut_off = error != SSL_ERROR_SSL ||
                       ERR_GET_REASON(ERR_peek_error()) == SSL_R_UNEXPECTED_EOF_WHILE_READING;
  if (cut_off && !SSL_is_server(ssl_)) {  // As by a proxy that has no server behind it.
    ERR_clear_error();
    return kClosed;
  }
  const long verified = SSL_get_verify_result(ssl_);
  tls_error_ = verified == X509_V_OK ? TlsErrorText() : X509_verify_cert_error_string(verified);
  ERR_clear_error();
  return kTlsError;
}

long Transport::Read(char* buffer, size_t size) {
  if (!tls_) return Receive(fd_, buffer, size, 0);
  if (ssl_ == nullptr) return kTlsError;
  if (!handshaken_) {
    if (long result = Handshake(); result != 0) return result;
  }
  ERR_clear_error();
  int n = SSL_read(ssl_, buffer, static_cast<int>(size));
  if (n > 0) return n;
  int error = SSL_get_error(ssl_, n);
  read_wants_write_ = error == SSL_ERROR_WANT_WRITE;
  ERR_clear_error();
  if (error == SSL_ERROR_WANT_READ || error == SSL_ERROR_WANT_WRITE) return kAgain;
  return kClosed;
}

size_t Transport::Unread() const {
  int bytes = 0;
  return ioctl(fd_, FIONREAD, &bytes) == 0 ? static_cast<size_t>(bytes) : 0;
}

long Transport::Write(std::string_view data) {
  if (!tls_) {
    ssize_t n = send(fd_, data.data(), data.size(), MSG_NOSIGNAL);
    if (n >= 0) return n;
    return errno == EAGAIN || errno == EINTR ? kAgain : kClosed;
  }
  if (!handshaken_) return kAgain;
  ERR_clear_error();
  int n = SSL_write(ssl_, data.data(), static_cast<int>(data.size()));
  if (n > 0) return n;
  int error = SSL_get_error(ssl_, n);
  ERR_clear_error();
  return error == SSL_ERROR_WANT_READ || error == SSL_ERROR_WANT_WRITE ? kAgain : kClosed;
}

long Transport::Write(std::span<const iovec> pieces) {
  msghdr message{};
  message.msg_iov = const_cast<iovec*>(pieces.data());
  message.msg_iovlen = pieces.size();
  ssize_t n = sendmsg(fd_, &message, MSG_NOSIGNAL);
  if (n >= 0) return n;
  return errno == EAGAIN || errno == EINTR ? kAgain : kClosed;
}

long Transport::Peek(char* buffer, size_t size) { return Receive(fd_, buffer, size, MSG_PEEK); }

void Transport::CloseWrite() {
  if (handshaken_) SSL_shutdown(ssl_);
  ERR_clear_error();
  write_closed_ = true;
  shutdown(fd_, SHUT_WR);
}

long Transport::Discard(char* buffer, size_t size) { return Receive(fd_, buffer, size, 0); }

namespace {

// Reads TLS's length-prefixed vectors without ever leaving the input.
class Cursor {
 public:
  explicit Cursor(std::string_view rest) : rest_(rest) {}
  bool Skip(size_t n) {
    if (rest_.size() < n) return false;
    rest_.remove_prefix(n);
    return true;
  }
  bool Number(int bytes, size_t* out) {
    if (rest_.size() < static_cast<size_t>(bytes)) return false;
    *out = 0;
    for (int i = 0; i < bytes; ++i) *out = *out << 8 | static_cast<unsigned char>(rest_[i]);
    rest_.remove_prefix(bytes);
    return true;
  }
  bool Vector(int length_bytes, std::string_view* out) {
    size_t n;
    if (!Number(length_bytes, &n) || rest_.size() < n) return false;
    *out = rest_.substr(0, n);
    rest_.remove_prefix(n);
    return true;
  }

 private:
  std::string_view rest_;
};

// The ALPN extension's list of protocols, or empty.
std::string_view AlpnExtension(std::string_view hello) {
  Cursor cursor(hello);
  std::string_view skipped, extensions;
  if (!cursor.Skip(4 + 2 + 32) || !cursor.Vector(1, &skipped) || !cursor.Vector(2, &skipped) ||
      !cursor.Vector(1, &skipped) || !cursor.Vector(2, &extensions)) {
    return {};
  }
  Cursor list(extensions);
  size_t type;
  std::string_view body;
  while (list.Number(2, &type) && list.Vector(2, &body)) {
    std::string_view protocols;
    if (type == 16 && Cursor(body).Vector(2, &protocols)) return protocols;
  }
  return {};
}

}  // namespace

AlpnOffer ClientHelloOffers(std::string_view bytes, std::string_view protocol) {
  Cursor cursor(bytes);
  size_t type, version, length;
  if (!cursor.Number(1, &type)) return AlpnOffer::kIncomplete;
  if (type != 22) return AlpnOffer::kNo;
  if (!cursor.Number(2, &version) || !cursor.Number(2, &length)) return AlpnOffer::kIncomplete;
  if (length > (16 << 10)) return AlpnOffer::kNo;
  if (bytes.size() < 5 + length) return AlpnOffer::kIncomplete;
  Cursor list(AlpnExtension(bytes.substr(5, length)));
  std::string_view name;
  while (list.Vector(1, &name)) {
    if (name == protocol) return AlpnOffer::kYes;
  }
  return AlpnOffer::kNo;
}

}  // namespace tikv::rpc
