// Under API V1, the default column family has both raw pairs and the long values of transactions.
#pragma once

#include <absl/status/statusor.h>

#include <memory>
#include <string_view>

#include "server/port/region_view.h"

namespace tikv::server {

// Whether the key has the form of a lock or a write record, and is in the column family of those.
bool IsTxnRecord(engine::Cf cf, std::string_view key);
// Whether the pair is a committed put or delete that refers to no other record.  Only a tool that
// copies versions on purpose writes one.  REQUIRES: IsTxnRecord(cf, key).
bool IsWholeVersion(engine::Cf cf, std::string_view key, std::string_view value);

// Tells raw pairs from long values.  The key's form alone does not, since a raw key may be any
// bytes.  Blocks on the disk.  Not thread-safe.
class TxnValueFinder {
 public:
  // `view` must be a snapshot, and outlive this object.
  explicit TxnValueFinder(const RegionView* view) : view_(*view) {}

  // Whether a lock or a write record refers to this key of the default column family.
  absl::StatusOr<bool> IsTxnValue(std::string_view key);
  // False if that is so for no key in [start, end); "" is no bound.
  absl::StatusOr<bool> MayBeIn(std::string_view start, std::string_view end) const;

 private:
  const RegionView& view_;
  std::unique_ptr<engine::Iterator> writes_;  // Made when it is first needed.
};

}  // namespace tikv::server
