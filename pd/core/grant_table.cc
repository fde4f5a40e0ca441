#include "pd/core/grant_table.h"

#include <algorithm>
#include <utility>

namespace tikv::pd {

GrantTable::GrantTable(AccessTable table)
    : table_(std::make_shared<const AccessTable>(std::move(table))) {
  for (const Grant& grant : table_->grants()) {
    for (const bool decodable : {false, true}) {
      FixedBounds& bounds = decodable ? decodable_bounds_ : bounds_;
      for (protocol::GrantedRange& range : protocol::RegionRangesOf(grant, decodable)) {
        bounds.Add(std::move(range.start));
        bounds.Add(std::move(range.end));
      }
    }
  }
}

const Grant* GrantTable::Find(std::string_view name) const {
  const Grant* grant = FirstFrom(name);
  return grant != nullptr && grant->name() == name ? grant : nullptr;
}

const Grant* GrantTable::FirstFrom(std::string_view name) const {
  const auto& grants = table_->grants();
  const auto found = std::partition_point(grants.begin(), grants.end(),
                                          [&](const Grant& grant) { return grant.name() < name; });
  return found == grants.end() ? nullptr : &*found;
}

AccessTable GrantTable::With(const GrantChanges& changes) const {
  std::map<std::string_view, const Grant*> grants;
  for (const Grant& grant : table_->grants()) grants[grant.name()] = &grant;
  for (const auto& [name, grant] : changes) grants[name] = grant ? &*grant : nullptr;
  AccessTable next;
  next.set_version(version());
  next.set_mode(mode());
  for (const auto& [name, grant] : grants) {
    if (grant != nullptr) *next.add_grants() = *grant;
  }
  return next;
}

GrantChanges GrantTable::ChangesTo(const GrantTable& next) const {
  GrantChanges changes;
  for (const Grant& grant : table_->grants()) {
    if (next.Find(grant.name()) == nullptr) changes[grant.name()] = std::nullopt;
  }
  for (const Grant& grant : next.table_->grants()) {
    const Grant* old = Find(grant.name());
    if (old == nullptr || old->SerializeAsString() != grant.SerializeAsString()) {
      changes[grant.name()] = grant;
    }
  }
  return changes;
}

}  // namespace tikv::pd
