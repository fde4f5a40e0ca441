#include "server/storage/raw/checksum.h"

#include <lzma.h>

namespace tikv::server {

uint64_t Crc64(uint64_t crc, std::string_view bytes) {
  return lzma_crc64(reinterpret_cast<const uint8_t*>(bytes.data()), bytes.size(), crc);
}

}  // namespace tikv::server
