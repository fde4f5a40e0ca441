// What a grant covers, and which access tables are valid.
#pragma once

#include <absl/status/status.h>

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "proto/extensions.pb.h"

namespace tikv::protocol {

using replicapb::AccessTable;
using replicapb::Grant;

inline constexpr char kTenantSyncPath[] = "/replicapb.Tenants/Sync";

inline constexpr int kMaxGrants = 4096;
inline constexpr size_t kMaxAccessTableBytes = size_t{1} << 20;
inline constexpr size_t kMaxGrantNameBytes = 255;  // As long as a DNS name can be.
inline constexpr int kMaxGrantItems = 64;          // Prefixes of all kinds, and keyspaces.
inline constexpr size_t kMaxPrefixBytes = 256;

// The keys with one prefix.  PD splits regions at its bounds, and never merges across them.
struct GrantedRange {
  std::string prefix;  // As in requests.
  bool raw = false;    // Else transactional.
  std::string start;   // As in region bounds.
  std::string end;     // "" is no bound.

  bool operator==(const GrantedRange&) const = default;
};

// One for each key prefix, and two for each keyspace.
std::vector<GrantedRange> RangesOf(const Grant& grant);
// The same with the bounds that regions get.  If these must be `decodable`, those of raw prefixes
// are rounded (lib/base/boundaries.h), and a prefix that is left without a region is missing.
std::vector<GrantedRange> RegionRangesOf(const Grant& grant, bool decodable);

// InvalidArgument unless the grant makes sense by itself in a cluster of that API version.
absl::Status CheckGrant(const Grant& grant, bool api_v2);
// The cluster format from which all servers treat the grant alike.
int FormatOfGrant(const Grant& grant);
// InvalidArgument if the table is too large, or if one prefix of keys or of etcd keys contains
// another.  Names may share a prefix, but "app" must not be given the keys of "app2" by accident.
absl::Status CheckTable(const AccessTable& table);

// A grant, ready for lookups.  Immutable.
class Rights {
 public:
  explicit Rights(Grant grant);

  const Grant& grant() const { return grant_; }
  const std::vector<GrantedRange>& ranges() const { return ranges_; }
  // The range that holds all of a region, or null.
  const GrantedRange* RangeAround(std::string_view start, std::string_view end) const;
  bool Overlaps(std::string_view start, std::string_view end) const;
  // `key` is as in requests.
  bool HasKey(std::string_view key, bool raw) const;
  bool HasKeyspace(uint32_t id) const;
  // Whether this allows all that `other` does.  Limits do not count.
  bool Includes(const Rights& other) const;

 private:
  Grant grant_;
  std::vector<GrantedRange> ranges_;
};

}  // namespace tikv::protocol
