// Context: certificates and a key that have been checked, ready for connections.
#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "lib/tls/files.h"
#include "lib/tls/validity.h"

struct ssl_ctx_st;

namespace tikv::tls {

// Which end of its connections a context is for.
enum class Side : uint8_t { kClient, kServer };

// The contents of the three files.
struct Pem {
  std::string ca, cert, key;

  bool operator==(const Pem&) const = default;
};

// Both sides need TLS 1.2, and refuse SHA-1 signatures and RSA keys below 2048 bits.  Immutable.
class Context {
 public:
  // Adds a protocol's own settings, such as ALPN.
  using Prepare = std::function<void(ssl_ctx_st*)>;

  // A part with neither text nor path is left out.  InvalidArgument, with the path from `files`, if
  // a part is empty, damaged or cut short, or if the key is encrypted or not the certificate's.
  static absl::StatusOr<std::shared_ptr<const Context>> Make(const Pem& pem, const Files& files,
                                                             Side side,
                                                             const Prepare& prepare = nullptr);
  ~Context();
  Context(const Context&) = delete;
  Context& operator=(const Context&) = delete;

  // Sessions made from it keep it alive.
  ssl_ctx_st* native() const { return native_; }
  // Gives the authorities, the certificate and the key to a context that a library has made.
  void CopyTo(ssl_ctx_st* other) const;
  // For a library that takes only text.  It is written anew from what was checked.
  const Pem& pem() const { return pem_; }
  // REQUIRES: it has a certificate, as a server's does.
  const CertificateValidity& validity() const { return validity_; }
  // The Peer::name that its certificate gives it; empty without one.
  const std::string& name() const { return name_; }

  // Reasons for which a peer with the same authorities would refuse its certificate.
  absl::Status CheckUsage() const;  // Also refuses several common names.  OK without a CA.
  absl::Status CheckChain() const;  // OK without a CA.
  absl::Status CheckHost(const std::string& host) const;
  absl::Status CheckName(const std::vector<std::string>& admitted) const;  // OK if there are none.

 private:
  Context(ssl_ctx_st* native, Side side) : native_(native), side_(side) {}

  absl::Status Trust(const std::string& text);
  absl::Status UseChain(const std::string& text);
  absl::Status UseKey(const std::string& text);

  ssl_ctx_st* const native_;
  const Side side_;
  Pem pem_;
  CertificateValidity validity_;
  std::string name_;
};

}  // namespace tikv::tls
