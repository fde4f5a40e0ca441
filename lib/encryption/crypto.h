// The primitives of encryption at rest and of backups, on OpenSSL.
#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

struct evp_md_ctx_st;

namespace tikv::encryption {

// The numbers are stored, and are those of encryptionpb::EncryptionMethod.
enum class Method : uint8_t { kPlaintext = 1, kAes128 = 2, kAes192 = 3, kAes256 = 4, kSm4 = 5 };

inline constexpr size_t kIvBytes = 16;
inline constexpr size_t kMasterKeyBytes = 32;

// 0 for kPlaintext and for a number that is no method.
size_t KeyBytes(Method method);
// From the operating system's generator.
std::string SecureRandom(size_t bytes);

// A cipher in counter mode, which can begin at any offset.  Each offset must be used for one
// plaintext only.  Thread-safe.
class KeyStream {
 public:
  // InvalidArgument unless the key fits the method, and the IV has kIvBytes.
  static absl::StatusOr<KeyStream> Create(Method method, std::string_view key, std::string_view iv);

  // Encrypts or decrypts the bytes that stand at `offset`.  `out` may be `in.data()`.
  void Apply(uint64_t offset, std::string_view in, char* out) const;

 private:
  KeyStream(Method method, std::string_view key, std::string_view iv);

  Method method_;
  std::string key_;
  // The counter of the first block, which is the IV read as big endian.
  uint64_t counter_high_;
  uint64_t counter_low_;
};

// AES-256-GCM: a random nonce (12 bytes), the tag (16 bytes) and the ciphertext.
// REQUIRES: the key has kMasterKeyBytes.
std::string Seal(std::string_view key, std::string_view plaintext);
// nullopt if the key is another one, or the bytes were altered.
std::optional<std::string> Unseal(std::string_view key, std::string_view sealed);

// SHA-256 of a sequence of pieces.  Not thread-safe.
class Sha256 {
 public:
  static std::string Of(std::string_view bytes);

  Sha256();
  void Add(std::string_view bytes);
  std::string Finish();  // The last call.

 private:
  std::unique_ptr<evp_md_ctx_st, void (*)(evp_md_ctx_st*)> context_;
};

std::string HmacSha256(std::string_view key, std::string_view message);

}  // namespace tikv::encryption
