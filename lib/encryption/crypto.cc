#include "lib/encryption/crypto.h"

#include <endian.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/rand.h>

#include <array>
#include <climits>

#include "lib/base/bytes.h"
#include "lib/base/check.h"
#include "lib/base/status.h"

namespace tikv::encryption {
namespace {

constexpr size_t kCipherBlockBytes = 16, kNonceBytes = 12, kTagBytes = 16, kDigestBytes = 32;

const unsigned char* In(const char* bytes) { return reinterpret_cast<const unsigned char*>(bytes); }
unsigned char* Out(char* bytes) { return reinterpret_cast<unsigned char*>(bytes); }

int Length(size_t bytes) {
  CHECK_LE(bytes, size_t{INT_MAX});
  return static_cast<int>(bytes);
}

// With valid arguments, OpenSSL fails only for lack of memory.
void Must(int result) { CHECK_EQ(result, 1) << "an OpenSSL call failed"; }

const EVP_CIPHER* CipherOf(Method method) {
  switch (method) {
    case Method::kAes128:
      return EVP_aes_128_ctr();
    case Method::kAes192:
      return EVP_aes_192_ctr();
    case Method::kAes256:
      return EVP_aes_256_ctr();
    case Method::kSm4:
      return EVP_sm4_ctr();
    default:
      return nullptr;
  }
}

using CipherContext = std::unique_ptr<EVP_CIPHER_CTX, void (*)(EVP_CIPHER_CTX*)>;
CipherContext NewContext() { return {EVP_CIPHER_CTX_new(), EVP_CIPHER_CTX_free}; }

void Update(EVP_CIPHER_CTX* context, std::string_view in, char* out) {
  int written = 0;
  Must(EVP_CipherUpdate(context, Out(out), &written, In(in.data()), Length(in.size())));
}

// Setting a key costs as much as encrypting some kilobytes, and most files share theirs.
EVP_CIPHER_CTX* ThreadContext(Method method, const std::string& key) {
  struct Cached {
    CipherContext context = NewContext();
    Method method = Method::kPlaintext;
    std::string key;
  };
  thread_local Cached cached;
  if (cached.method != method || cached.key != key) {
    Must(EVP_EncryptInit_ex(cached.context.get(), CipherOf(method), nullptr, In(key.data()),
                            nullptr));
    cached.method = method;
    cached.key = key;
  }
  return cached.context.get();
}

CipherContext GcmContext(std::string_view key, const char* nonce, bool encrypt) {
  CHECK_EQ(key.size(), kMasterKeyBytes);
  CipherContext context = NewContext();
  Must(EVP_CipherInit_ex(context.get(), EVP_aes_256_gcm(), nullptr, In(key.data()), In(nonce),
                         encrypt ? 1 : 0));
  return context;
}

int FinishGcm(EVP_CIPHER_CTX* context) {
  std::array<unsigned char, kCipherBlockBytes> unused{};
  int written = 0;
  return EVP_CipherFinal_ex(context, unused.data(), &written);
}

}  // namespace

size_t KeyBytes(Method method) {
  const EVP_CIPHER* cipher = CipherOf(method);
  return cipher == nullptr ? 0 : static_cast<size_t>(EVP_CIPHER_get_key_length(cipher));
}

std::string SecureRandom(size_t bytes) {
  std::string out(bytes, '\0');
  Must(RAND_bytes(Out(out.data()), Length(bytes)));
  return out;
}

absl::StatusOr<KeyStream> KeyStream::Create(Method method, std::string_view key,
                                            std::string_view iv) {
  if (key.empty() || key.size() != KeyBytes(method)) {
    return InvalidArgument("a key of {} bytes does not fit the encryption method", key.size());
  }
  if (iv.size() != kIvBytes) return InvalidArgument("the IV must have {} bytes", kIvBytes);
  return KeyStream(method, key, iv);
}

KeyStream::KeyStream(Method method, std::string_view key, std::string_view iv)
    : method_(method),
      key_(key),
      counter_high_(GetBig64(iv)),
      counter_low_(GetBig64(iv.substr(8))) {}

void KeyStream::Apply(uint64_t offset, std::string_view in, char* out) const {
  if (in.empty()) return;
  const uint64_t block = offset / kCipherBlockBytes;
  const uint64_t low = counter_low_ + block;
  const std::array<uint64_t, 2> counter = {htobe64(counter_high_ + (low < block ? 1 : 0)),
                                           htobe64(low)};
  EVP_CIPHER_CTX* context = ThreadContext(method_, key_);
  Must(EVP_EncryptInit_ex(context, nullptr, nullptr, nullptr,
                          reinterpret_cast<const unsigned char*>(counter.data())));
  if (const size_t skipped = offset % kCipherBlockBytes; skipped != 0) {
    std::array<char, kCipherBlockBytes> unused{};
    Update(context, {unused.data(), skipped}, unused.data());
  }
  Update(context, in, out);
}

std::string Seal(std::string_view key, std::string_view plaintext) {
  std::string sealed = SecureRandom(kNonceBytes);
  sealed.resize(kNonceBytes + kTagBytes + plaintext.size());
  const CipherContext context = GcmContext(key, sealed.data(), /*encrypt=*/true);
  Update(context.get(), plaintext, sealed.data() + kNonceBytes + kTagBytes);
  Must(FinishGcm(context.get()));
  Must(EVP_CIPHER_CTX_ctrl(context.get(), EVP_CTRL_GCM_GET_TAG, kTagBytes,
                           sealed.data() + kNonceBytes));
  return sealed;
}

std::optional<std::string> Unseal(std::string_view key, std::string_view sealed) {
  if (sealed.size() < kNonceBytes + kTagBytes) return std::nullopt;
  std::string tag(sealed.substr(kNonceBytes, kTagBytes));
  std::string text(sealed.substr(kNonceBytes + kTagBytes));
  const CipherContext context = GcmContext(key, sealed.data(), /*encrypt=*/false);
  Update(context.get(), text, text.data());
  Must(EVP_CIPHER_CTX_ctrl(context.get(), EVP_CTRL_GCM_SET_TAG, kTagBytes, tag.data()));
  if (FinishGcm(context.get()) != 1) return std::nullopt;
  return text;
}

std::string Sha256::Of(std::string_view bytes) {
  Sha256 hash;
  hash.Add(bytes);
  return hash.Finish();
}

Sha256::Sha256() : context_(EVP_MD_CTX_new(), EVP_MD_CTX_free) {
  Must(EVP_DigestInit_ex(context_.get(), EVP_sha256(), nullptr));
}

void Sha256::Add(std::string_view bytes) {
  Must(EVP_DigestUpdate(context_.get(), bytes.data(), bytes.size()));
}

std::string Sha256::Finish() {
  std::string digest(kDigestBytes, '\0');
  Must(EVP_DigestFinal_ex(context_.get(), Out(digest.data()), nullptr));
  return digest;
}

std::string HmacSha256(std::string_view key, std::string_view message) {
  std::string digest(kDigestBytes, '\0');
  const unsigned char* done = HMAC(EVP_sha256(), key.data(), Length(key.size()), In(message.data()),
                                   message.size(), Out(digest.data()), nullptr);
  CHECK(done != nullptr);
  return digest;
}

}  // namespace tikv::encryption
