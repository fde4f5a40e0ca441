#include "protocol/txn_id.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

namespace tikv::protocol {

TxnId TxnId::Of(uint64_t start_ts, std::string_view primary) {
  return {start_ts, XXH3_64bits(primary.data(), primary.size()) | 1};
}

}  // namespace tikv::protocol
