// How RangeChangeLog's items are stored in PD's global configuration.
#pragma once

#include <string>

#include "server/importer/range_change_log.h"

namespace tikv::server {

// Unique among all stores.
std::string RandomItemName();

// A serialized StoreGlobalConfigRequest.  Call it again for each attempt.
std::string StoreItemRequest(const RangeChangeLog::Item& item);

}  // namespace tikv::server
