// A key or a value in a file.
#pragma once

#include <absl/strings/escaping.h>

#include <algorithm>

#include "client/admin/typed_key.h"
#include "client/rows/text_file.h"
#include "lib/base/status.h"

namespace tikv::client {

// Whether the bytes read back unchanged without base64.
inline bool IsPlainText(std::string_view bytes) {
  const auto is_control = [](char c) {
    return c >= 0 && c < ' ' && c != '\t' && c != '\n' && c != '\r';
  };
  return std::ranges::none_of(bytes, is_control) && IsUtf8(bytes) && !LooksPrinted(bytes);
}

inline absl::StatusOr<std::string> DecodeField(std::string text, bool base64, Escapes escapes) {
  if (!base64) return ApplyEscapes(std::move(text), escapes);
  if (std::string bytes; absl::Base64Unescape(text, &bytes)) return bytes;
  return InvalidArgument("a field is not valid base64");
}

}  // namespace tikv::client
