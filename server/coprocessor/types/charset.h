// Character sets: their encodings and their letter case.
#pragma once

#include <string>
#include <string_view>

#include "server/coprocessor/types/collation.h"

namespace tikv::copr {

// As in SQL: "utf8mb4".
std::string_view CharsetName(Charset charset);

// Appends UTF-8 `text` in the encoding of `charset`, at most four times as many bytes.  Stops at
// the first character that the character set lacks and returns it; empty on success.
std::string_view EncodeCharset(Charset charset, std::string_view text, std::string* out);
// Appends `bytes`, which are in the encoding of `charset`, as UTF-8, at most twice as many.  False
// if they are not valid.
bool DecodeCharset(Charset charset, std::string_view bytes, std::string* out);

// Which way ChangeCase goes.
enum class LetterCase : uint8_t { kUpper, kLower };

// Appends `text` in that case, at most three times as many bytes.  Invalid bytes become U+FFFD.
void ChangeCase(Charset charset, LetterCase to, std::string_view text, std::string* out);

}  // namespace tikv::copr
