// Changes a file that belongs to the user, such as a configuration file.
#pragma once

#include <absl/status/status.h>

#include <string>
#include <string_view>

namespace tikv {

// Replaces its text atomically and durably, or creates it.  A symbolic link is followed, and stays.
// The mode stays too, as do the owner and the group where this process may set them.
absl::Status RewriteFile(const std::string& path, std::string_view text);

}  // namespace tikv
