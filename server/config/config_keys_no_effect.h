// The keys of TiKV's configuration that tune a part which this store does not have.
#pragma once

#include <vector>

#include "lib/config/key_table.h"

namespace tikv::server {

std::vector<config::KeyRule> KeysWithoutEffect();

}  // namespace tikv::server
