#include "protocol/history_epoch.h"

#include <absl/strings/str_split.h>

#include <algorithm>

#include "lib/base/bytes.h"
#include "lib/base/status.h"

namespace tikv::protocol {

HistoryEpoch HistoryEpoch::Decode(std::string_view item, uint64_t cluster_id) {
  if (item.empty()) return {std::to_string(cluster_id)};
  std::vector<Ancestor> all;
  for (const auto& text : absl::StrSplit(std::string(item), absl::MaxSplits(';', kMaxAncestors))) {
    std::vector<std::string> fields = absl::StrSplit(text, absl::MaxSplits(',', 3));
    fields.resize(4);
    all.push_back(
        {fields[0], LeadingNumber(fields[1]), LeadingNumber(fields[2]), fields[3] == "1"});
  }
  return {all.front().id, all.front().begin_ts, {all.begin() + 1, all.end()}};
}

std::string HistoryEpoch::Encode() const {
  std::string item = fmt::format("{},{}", id, begin_ts);
  for (const Ancestor& a : ancestors)
    item += fmt::format(";{},{},{},{:d}", a.id, a.begin_ts, a.end_ts, a.closed);
  return item;
}

void HistoryEpoch::Inherit(const HistoryEpoch& parent, uint64_t end_ts, bool closed) {
  ancestors = {{parent.id, parent.begin_ts, end_ts, closed}};
  for (Ancestor older : parent.ancestors) {
    older.closed &= older.end_ts <= end_ts;
    older.end_ts = std::min(older.end_ts, end_ts);
    if (ancestors.size() < kMaxAncestors) ancestors.push_back(std::move(older));
  }
}

absl::StatusOr<uint64_t> HistoryEpoch::Resume(std::string_view epoch_id, uint64_t position) const {
  const auto is_of = [&](const auto& epoch) {
    return epoch_id.empty() ? position >= epoch.begin_ts : epoch_id == epoch.id;
  };
  if (is_of(*this)) return position;
  const auto ancestor = std::ranges::find_if(ancestors, is_of);
  if (ancestor != ancestors.end() && (position <= ancestor->end_ts || ancestor->closed))
    return std::min(position, ancestor->end_ts);
  return FailedPrecondition(
      "position {} is of another history: unless its epoch is mistyped, this cluster was restored, "
      "recovered or promoted without all commits up to it. Read the data again, and start a new "
      "watch",
      position);
}

}  // namespace tikv::protocol
