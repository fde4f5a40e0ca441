// Message digests, UNCOMPRESSED_LENGTH and the UUID functions.
#include <absl/strings/match.h>
#include <openssl/evp.h>

#include "lib/base/bytes.h"
#include "server/coprocessor/expr/families.h"
#include "server/coprocessor/types/utf8.h"

namespace tikv::copr {
namespace hash_functions {
namespace {

enum class Algorithm : uint8_t { kMd5, kSha1, kSha224, kSha256, kSha384, kSha512 };

// Looking an algorithm up costs more than hashing a short string, so it is done once.  Null if
// OpenSSL's configuration forbids it.
const EVP_MD* Fetch(Algorithm algorithm) {
  const auto fetch = [](const char* name) { return EVP_MD_fetch(nullptr, name, nullptr); };
  static const EVP_MD* const kAlgorithms[] = {fetch("MD5"),    fetch("SHA1"),   fetch("SHA224"),
                                              fetch("SHA256"), fetch("SHA384"), fetch("SHA512")};
  return kAlgorithms[static_cast<size_t>(algorithm)];
}

// In lower-case hex.
std::optional<std::string_view> Digest(const Call& call, Algorithm algorithm,
                                       std::string_view text) {
  unsigned char digest[EVP_MAX_MD_SIZE];
  unsigned size = 0;
  const EVP_MD* type = Fetch(algorithm);
  if (type == nullptr || EVP_Digest(text.data(), text.size(), digest, &size, type, nullptr) != 1) {
    return call.context().Fail(ErrorCode::kUnknown, "OpenSSL refuses to compute {}",
                               call.Describe());
  }
  constexpr char kDigits[] = "0123456789abcdef";
  char* out = call.context().Allocate(2 * size);
  for (size_t i = 0; i < size; ++i) {
    out[2 * i] = kDigits[digest[i] >> 4];
    out[2 * i + 1] = kDigits[digest[i] & 15];
  }
  return std::string_view(out, 2 * size);
}

std::optional<std::string_view> Md5(const Call& call, std::string_view text) {
  return Digest(call, Algorithm::kMd5, text);
}

std::optional<std::string_view> Sha1(const Call& call, std::string_view text) {
  return Digest(call, Algorithm::kSha1, text);
}

std::optional<std::string_view> Sha2(const Call& call, std::string_view text, int64_t bits) {
  if (bits == 224) return Digest(call, Algorithm::kSha224, text);
  if (bits == 256 || bits == 0) return Digest(call, Algorithm::kSha256, text);
  if (bits == 384) return Digest(call, Algorithm::kSha384, text);
  if (bits == 512) return Digest(call, Algorithm::kSha512, text);
  return std::nullopt;
}

// COMPRESS puts the original length before the data.
std::optional<int64_t> UncompressedLength(const Call& call, std::string_view compressed) {
  if (compressed.size() > 4) return GetLittle32(compressed);
  if (!compressed.empty())
    call.context().Warn(ErrorCode::kZlibCorrupt, "ZLIB: Input data corrupted");
  return 0;
}

// UUIDs of versions 1 and 6 count ticks of 100 ns from 1582-10-15.
constexpr int64_t kTicksBeforeUnixEpoch = 122'192'928'000'000'000;

// Version 1 UUIDs (RFC 9562).  Each expression has a random node and clock sequence of its own.
class NewUuid final : public RowCall {
 public:
  using RowCall::RowCall;

 private:
  void Compute(ArgValues, Column& result, size_t row) override {
    constexpr uint64_t kVariant = 0x8000;
    constexpr uint64_t kNotAMacAddress = uint64_t{1} << 40;
    ticks_ = std::max<uint64_t>(ticks_ + 1,
                                context().clock().Wall().nanos / 100 + kTicksBeforeUnixEpoch);
    char text[36];
    fmt::format_to(text, "{:08x}-{:04x}-1{:03x}-{:04x}-{:012x}", ticks_ & 0xFFFFFFFF,
                   ticks_ >> 32 & 0xFFFF, ticks_ >> 48 & 0xFFF, kVariant | random_ >> 50,
                   kNotAMacAddress | (random_ & 0xFFFFFFFFFFFF));
    result.Set(row, context().Keep({text, sizeof text}));
  }

  const uint64_t random_ = context().random().Next();
  uint64_t ticks_ = 0;
};

// The first half of a UUID, which holds its version and time.  The text is 32 hex digits, or the
// form with dashes: bare, after "urn:uuid:", or between any two bytes.
std::optional<uint64_t> ParseUuid(const Call& call, std::string_view text,
                                  std::string_view function) {
  std::string_view body = text;
  if (text.size() == 45 && absl::StartsWithIgnoreCase({text.data(), text.size()}, "urn:uuid:"))
    body.remove_prefix(9);
  if (text.size() == 38) body = text.substr(1, 36);
  std::string digits(body.substr(0, 37));
  if (digits.size() == 36) {
    for (const size_t dash : {23, 18, 13, 8}) {
      if (digits[dash] == '-') digits.erase(dash, 1);
    }
  }
  if (const auto bytes = Unhex(digits); bytes && bytes->size() == 16) return GetBig64(*bytes);
  return call.context().Fail(ErrorCode::kWrongValueForType,
                             "Incorrect string value: '{}' for function {}",
                             utf8::Prefix(text, 128), function);
}

std::optional<int64_t> UuidVersion(const Call& call, std::string_view text) {
  const std::optional<uint64_t> uuid = ParseUuid(call, text, "uuid_version");
  return uuid ? std::optional<int64_t>(*uuid >> 12 & 15) : std::nullopt;
}

// Seconds since 1970, for the versions that hold a time.
std::optional<Decimal> UuidTimestamp(const Call& call, std::string_view text) {
  const uint64_t uuid = ParseUuid(call, text, "uuid_timestamp").value_or(0);
  const auto from_ticks = [](int64_t ticks) {
    return Decimal::FromScaled((ticks - kTicksBeforeUnixEpoch) / 10, 6);
  };
  switch (uuid >> 12 & 15) {
    case 1:
      return from_ticks((uuid & 0xFFF) << 48 | (uuid >> 16 & 0xFFFF) << 32 | uuid >> 32);
    case 6:
      return from_ticks(uuid >> 16 << 12 | (uuid & 0xFFF));
    case 7:
      return Decimal::FromScaled((uuid >> 16) * 1000, 6);
    default:
      return std::nullopt;
  }
}

Signatures List() {
  return {
      Scalar("MD5", Md5),
      Scalar("SHA1", Sha1),
      Scalar("SHA2", Sha2),
      Scalar("UncompressedLength", UncompressedLength),
      Custom<NewUuid>("UUID", EvalType::kString, {}),
      Scalar("UUIDVersion", UuidVersion),
      Scalar("UUIDTimestamp", UuidTimestamp),
  };
}

}  // namespace
}  // namespace hash_functions

Signatures HashSignatures() { return hash_functions::List(); }

}  // namespace tikv::copr
