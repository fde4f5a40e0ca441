// Keys as people type them, which may be as Printable has printed them.
#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <string>
#include <string_view>

namespace tikv::client {

// What a backslash in the input means.
enum class Escapes : uint8_t {
  kUnstated,  // It is a backslash, but text that LooksPrinted is refused.
  kDecoded,   // \xNN is a byte.
  kLiteral,
};

// Whether Printable gives this text for other bytes.
bool LooksPrinted(std::string_view text);
// For commands with --escaped and --literal.
absl::StatusOr<std::string> ApplyEscapes(std::string text, Escapes escapes);
// For commands with only --hex.
absl::StatusOr<std::string> ParseTypedKey(const std::string& text, bool hex);

}  // namespace tikv::client
