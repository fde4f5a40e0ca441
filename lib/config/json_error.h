// Says where JSON is malformed.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace tikv::config {

// The first fault of a text.  Lines and columns count from 1.
struct JsonError {
  size_t line = 0;
  size_t column = 0;
  std::string what;

  std::string ToString() const;
};

// Builds no document.  REQUIRES: the text is not JSON.
JsonError FindJsonError(std::string_view text);

}  // namespace tikv::config
