#include "server/codec/key_shapes.h"

namespace tikv::server {

size_t VersionPrefixSize(std::string_view data_key) {
  constexpr size_t kGroupBytes = 8;
  for (size_t marker = 1 + kGroupBytes; marker < data_key.size(); marker += kGroupBytes + 1) {
    if (data_key[marker] != '\xff') return marker + 1;
  }
  return 0;
}

}  // namespace tikv::server
