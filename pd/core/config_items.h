// Sets single items of PD's configuration document, with the original's conversions and error
// texts.
#pragma once

#include "pd/core/config.h"

namespace tikv::pd {

// Converts `value` to the kind that the item has.  InvalidArgument if it cannot, or there is no
// item.
absl::Status SetItem(Config::Json* doc, std::string_view section, const std::string& item,
                     const Config::Json& value);
// The same for a dotted key that names its section, perhaps in an older spelling.
absl::Status SetKey(Config::Json* doc, const std::string& key, const Config::Json& value,
                    Config::Notes* notes);
// A key without its section is looked up in those that the original searches.
std::string FullKey(const std::string& key);
// The error for a request whose body is `items`.
absl::Status NotAnObject(const Config::Json& items);

}  // namespace tikv::pd
