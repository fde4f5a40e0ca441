// GrantTable: the access table, indexed for PD.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "pd/core/fixed_bounds.h"
#include "protocol/grants.h"

namespace tikv::pd {

using protocol::AccessTable;
using protocol::Grant;

// By name; nullopt revokes the grant.
using GrantChanges = std::map<std::string, std::optional<Grant>>;

// A value.  Its contents are immutable, so they can be read after the cluster's lock is released.
class GrantTable {
 public:
  // REQUIRES: the grants are ordered by name.
  explicit GrantTable(AccessTable table = {});

  const std::shared_ptr<const AccessTable>& contents() const { return table_; }
  uint64_t version() const { return table_->version(); }
  AccessTable::Mode mode() const { return table_->mode(); }
  // PD was rebuilt, and no store has brought the table back yet.
  bool lost() const { return version() == 1; }
  // Of all granted ranges; see protocol::RegionRangesOf.
  const FixedBounds& bounds(bool decodable) const {
    return decodable ? decodable_bounds_ : bounds_;
  }

  // These return null if there is none.
  const Grant* Find(std::string_view name) const;
  const Grant* FirstFrom(std::string_view name) const;

  // The contents after the changes, with the same version and mode.
  AccessTable With(const GrantChanges& changes) const;
  // What turns these grants into those of `next`.
  GrantChanges ChangesTo(const GrantTable& next) const;

 private:
  std::shared_ptr<const AccessTable> table_;
  FixedBounds bounds_, decodable_bounds_;
};

}  // namespace tikv::pd
