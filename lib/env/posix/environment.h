// The process's environment.
#pragma once

#include <cstdlib>
#include <string>

namespace tikv {

// "" when the variable is not set.
inline std::string EnvironmentVariable(const char* name) {
  const char* value = std::getenv(name);
  return value == nullptr ? "" : value;
}

}  // namespace tikv
