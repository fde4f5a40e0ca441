#include "protocol/grants.h"

#include <algorithm>
#include <utility>

#include "lib/base/boundaries.h"
#include "lib/base/bytes.h"
#include "lib/base/cluster_format.h"
#include "lib/base/memcomparable.h"
#include "lib/base/percent.h"
#include "lib/base/status.h"
#include "protocol/keyspace.h"

namespace tikv::protocol {
namespace {

std::string Printable(std::string_view bytes) {
  return PercentEncode(bytes, [](char c) { return c >= ' ' && c <= '~' && c != '%'; });
}

GrantedRange LiteralRange(const std::string& prefix) {
  return {prefix, /*raw=*/true, prefix, PrefixEnd(prefix)};
}

GrantedRange EncodedRange(const std::string& prefix, const std::string& end, bool raw) {
  return {prefix, raw, EncodeMemcomparable(prefix), end.empty() ? "" : EncodeMemcomparable(end)};
}

int ItemsOf(const Grant& grant) {
  return grant.prefixes_size() + grant.raw_prefixes_size() + grant.keyspaces_size() +
         grant.etcd_prefixes_size();
}

absl::Status CheckPrefixes(const Grant& grant) {
  for (const auto* list : {&grant.prefixes(), &grant.raw_prefixes(), &grant.etcd_prefixes()}) {
    for (const std::string& prefix : *list) {
      if (prefix.empty() || prefix.size() > kMaxPrefixBytes) {
        return InvalidArgument("a prefix must have 1 to {} bytes", kMaxPrefixBytes);
      }
    }
  }
  for (const std::string& prefix : grant.raw_prefixes()) {
    if (WithoutVersionSuffix(prefix).size() == prefix.size()) continue;
    return InvalidArgument("no region can start at the raw prefix \"{}\"", Printable(prefix));
  }
  return absl::OkStatus();
}

absl::Status CheckApiVersion(const Grant& grant, bool api_v2) {
  if (!api_v2) {
    if (grant.keyspaces().empty()) return absl::OkStatus();
    return InvalidArgument("keyspaces need API V2: grant a prefix instead");
  }
  const auto usable = [](const std::string& p) { return p.starts_with('m') || p.starts_with('t'); };
  if (grant.raw_prefixes().empty() && std::ranges::all_of(grant.prefixes(), usable)) {
    return absl::OkStatus();
  }
  return InvalidArgument(
      "under API V2, only transactional prefixes that begin with \"m\" or \"t\" can be used: grant "
      "a keyspace instead");
}

struct OwnedRange {
  GrantedRange range;
  std::string_view owner;
};

absl::Status CheckEqualOrDisjoint(std::vector<OwnedRange> all) {
  std::ranges::stable_sort(
      all, {}, [](const OwnedRange& o) -> auto& { return o.range.start; });
  for (size_t i = 1; i < all.size(); ++i) {
    const OwnedRange& left = all[i - 1];
    const OwnedRange& right = all[i];
    if (left.range == right.range && left.owner != right.owner) continue;
    if (!left.range.end.empty() && left.range.end <= right.range.start) continue;
    return InvalidArgument(R"(the prefix "{}" of {} overlaps "{}" of {})",
                           Printable(left.range.prefix), left.owner, Printable(right.range.prefix),
                           right.owner);
  }
  return absl::OkStatus();
}

}  // namespace

std::vector<GrantedRange> RangesOf(const Grant& grant) {
  std::vector<GrantedRange> ranges;
  for (const std::string& prefix : grant.prefixes()) {
    ranges.push_back(EncodedRange(prefix, PrefixEnd(prefix), /*raw=*/false));
  }
  for (const std::string& prefix : grant.raw_prefixes()) ranges.push_back(LiteralRange(prefix));
  for (const uint32_t id : grant.keyspaces()) {
    for (const char mode : {kRawKeyMode, kTxnKeyMode}) {
      ranges.push_back(EncodedRange(KeyspacePrefix(mode, id), KeyspacePrefix(mode, id + 1),
                                    mode == kRawKeyMode));
    }
  }
  return ranges;
}

std::vector<GrantedRange> RegionRangesOf(const Grant& grant, bool decodable) {
  std::vector<GrantedRange> ranges = RangesOf(grant);
  if (!decodable) return ranges;
  for (GrantedRange& range : ranges) {
    range.start = RoundBoundary(range.start);
    range.end = RoundBoundary(range.end);
  }
  std::erase_if(ranges, [](const GrantedRange& r) { return !r.end.empty() && r.start >= r.end; });
  return ranges;
}

absl::Status CheckGrant(const Grant& grant, bool api_v2) {
  const std::string& name = grant.name();
  if (name.empty() || name.size() > kMaxGrantNameBytes ||
      std::ranges::any_of(name, [](char c) { return c < ' ' || c > '~'; })) {
    return InvalidArgument("a name must have 1 to {} printable ASCII characters",
                           kMaxGrantNameBytes);
  }
  if (grant.read_only() && (grant.role() != Grant::TENANT || grant.quota_bytes() != 0)) {
    return InvalidArgument("a read-only grant must have the role tenant, and no storage quota");
  }
  if (grant.role() != Grant::TENANT) {
    const bool limited = grant.rate() != 0 || grant.quota_bytes() != 0 || grant.open_scans();
    if (ItemsOf(grant) == 0 && !limited) return absl::OkStatus();
    return InvalidArgument("only the role tenant has prefixes, keyspaces and limits");
  }
  if (ItemsOf(grant) == 0 || ItemsOf(grant) > kMaxGrantItems) {
    return InvalidArgument("a tenant needs 1 to {} prefixes or keyspaces", kMaxGrantItems);
  }
  RETURN_IF_ERROR(CheckPrefixes(grant));
  return CheckApiVersion(grant, api_v2);
}

int FormatOfGrant(const Grant& grant) {
  constexpr size_t kMaxCommonNameBytes = 64;
  const bool is_new = grant.read_only() || grant.name().size() > kMaxCommonNameBytes;
  return is_new ? kGrantOptionsFormat : kAccessControlFormat;
}

absl::Status CheckTable(const AccessTable& table) {
  if (table.grants_size() > kMaxGrants || table.ByteSizeLong() > kMaxAccessTableBytes) {
    return InvalidArgument("a cluster takes at most {} grants, of {} together", kMaxGrants,
                           HumanBytes(kMaxAccessTableBytes));
  }
  std::vector<OwnedRange> keys, etcd_keys;
  for (const Grant& grant : table.grants()) {
    for (GrantedRange& range : RangesOf(grant)) keys.push_back({std::move(range), grant.name()});
    for (const std::string& prefix : grant.etcd_prefixes()) {
      etcd_keys.push_back({LiteralRange(prefix), grant.name()});
    }
  }
  RETURN_IF_ERROR(CheckEqualOrDisjoint(std::move(keys)));
  return CheckEqualOrDisjoint(std::move(etcd_keys));
}

Rights::Rights(Grant grant) : grant_(std::move(grant)), ranges_(RangesOf(grant_)) {}

const GrantedRange* Rights::RangeAround(std::string_view start, std::string_view end) const {
  const auto found = std::ranges::find_if(ranges_, [&](const GrantedRange& range) {
    return start >= range.start && (range.end.empty() || (!end.empty() && end <= range.end));
  });
  return found == ranges_.end() ? nullptr : &*found;
}

bool Rights::Overlaps(std::string_view start, std::string_view end) const {
  return std::ranges::any_of(ranges_, [&](const GrantedRange& range) {
    return (range.end.empty() || start < range.end) && (end.empty() || range.start < end);
  });
}

bool Rights::HasKey(std::string_view key, bool raw) const {
  return std::ranges::any_of(ranges_, [&](const GrantedRange& range) {
    return range.raw == raw && key.starts_with(range.prefix);
  });
}

bool Rights::HasKeyspace(uint32_t id) const {
  return std::count(grant_.keyspaces().begin(), grant_.keyspaces().end(), id) > 0;
}

bool Rights::Includes(const Rights& other) const {
  const auto has_all = [](const auto& mine, const auto& its) {
    return std::all_of(its.begin(), its.end(), [&](const auto& item) {
      return std::find(mine.begin(), mine.end(), item) != mine.end();
    });
  };
  if (grant_.role() == Grant::ADMIN) return true;
  if (grant_.read_only() && !other.grant_.read_only()) return false;
  return grant_.role() == other.grant_.role() && has_all(ranges_, other.ranges_) &&
         has_all(grant_.etcd_prefixes(), other.grant_.etcd_prefixes());
}

}  // namespace tikv::protocol
