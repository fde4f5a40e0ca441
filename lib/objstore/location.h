// Locations of backups: BR's URLs, and their form on the wire.
#pragma once

#include <absl/status/statusor.h>

#include <string>
#include <string_view>

#include "proto/brpb.pb.h"

namespace tikv::objstore {

// May hold credentials: show it only through Describe.
using Location = backup::StorageBackend;

// "/folder", "local:///folder", "file:///folder", or "s3://bucket/prefix?endpoint=...&region=...".
// The result is normalized.
absl::StatusOr<Location> ParseLocation(std::string_view url);
// Checks a location from outside, and removes needless slashes.  Unimplemented for a kind of
// storage or a setting that is not supported.
absl::StatusOr<Location> Normalize(Location location);
// The same for its parts, which may be empty.
absl::StatusOr<std::string> NormalizeEndpoint(std::string_view url);
absl::Status CheckRegion(std::string_view region);

// The rest REQUIRES normalized locations.
// A URL with the endpoint, but no other setting.
std::string Describe(const Location& location);
Location Below(Location location, std::string_view folder);
// Whether `inner` is `outer` or below it, on the same server.
bool Contains(const Location& outer, const Location& inner);

}  // namespace tikv::objstore
