#include "lib/rpc/channel.h"

#include <openssl/crypto.h>

#include "lib/base/await.h"

namespace tikv::rpc {
namespace {

// OpenSSL would free all it has when main returns, and client threads, which go on until the
// process is gone, crash in it.  Who uses it first decides, hence before all other initialisers.
[[gnu::constructor(101)]] void KeepOpenSslToTheEnd() {
  OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, nullptr);
}

}  // namespace

std::string WithoutScheme(std::string_view address) {
  if (size_t at = address.find("://"); at != std::string_view::npos) address.remove_prefix(at + 3);
  if (size_t slash = address.find('/'); slash != std::string_view::npos) {
    address = address.substr(0, slash);
  }
  return std::string(address);
}

absl::StatusOr<std::string> Channel::UnaryAndWait(std::string_view path, std::string request,
                                                  CallOptions options) {
  options.runner = nullptr;
  return Await<absl::StatusOr<std::string>>(
      [&](auto done) { Unary(path, std::move(request), std::move(options), std::move(done)); });
}

}  // namespace tikv::rpc
