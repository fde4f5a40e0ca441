#include "backup/repository/details.h"

#include "backup/repository/manifest.h"
#include "lib/base/bytes.h"
#include "lib/base/status.h"

namespace tikv::client {
namespace {

nlohmann::json RangeJson(const std::string& start, const std::string& end) {
  return {{"start", Hex(start)}, {"end", Hex(end)}};
}

KeyRange RangeFromJson(const nlohmann::json& json) {
  const auto key = [&](const char* name) {
    return Unhex(json.at(name).get<std::string>()).value_or("");
  };
  return {key("start"), key("end")};
}

RangeSet RangesWhere(const std::vector<protocol::RangeChange>& changes, const auto& matches) {
  RangeSet ranges;
  for (const protocol::RangeChange& change : changes) {
    if (matches(change)) ranges.Add({change.start, change.end});
  }
  return ranges;
}

}  // namespace

nlohmann::json RangesJson(const RangeSet& ranges) {
  nlohmann::json json = nlohmann::json::array();
  for (const auto& [start, end] : ranges.ranges()) json.push_back(RangeJson(start, end));
  return json;
}

RangeSet RangesFromJson(const nlohmann::json& json) {
  RangeSet ranges;
  for (const nlohmann::json& item : json) ranges.Add(RangeFromJson(item));
  return ranges;
}

std::string BackupDetails::Encode() const {
  nlohmann::json json = {{"checksums", nlohmann::json::array()},
                         {"changes", nlohmann::json::array()},
                         {"copied", RangesJson(copied)},
                         {"incomplete", RangesJson(incomplete)},
                         {"settings", settings}};
  for (const auto& [start, segment] : checksums.segments())
    json["checksums"].emplace_back(RangeJson(start, segment.end))["checksum"] = segment.sum;
  for (const protocol::RangeChange& change : changes) {
    nlohmann::json& item = json["changes"].emplace_back(RangeJson(change.start, change.end));
    item["deletion"] = change.deletion;
    item["begin_ts"] = change.begin_ts;
    item["end_ts"] = change.end_ts;
  }
  for (const auto& [key, value] : etcd_keys) json["etcd_keys"][Hex(key)] = Hex(value);
  return JsonText(json);
}

absl::StatusOr<BackupDetails> BackupDetails::Decode(const std::string& text) {
  try {
    const nlohmann::json json = ParseShallow(text);
    BackupDetails details;
    for (const nlohmann::json& item : json.at("checksums"))
      details.checksums.Add(RangeFromJson(item), item.at("checksum").get<Checksum>());
    for (const nlohmann::json& item : json.at("changes")) {
      const KeyRange range = RangeFromJson(item);
      details.changes.push_back(
          {range.start, range.end, item.at("deletion"), item.at("begin_ts"), item.at("end_ts")});
    }
    details.copied = RangesFromJson(json.at("copied"));
    details.incomplete = RangesFromJson(json.at("incomplete"));
    details.settings = json.at("settings").get<std::map<std::string, nlohmann::json::object_t>>();
    for (const auto& [key, value] : json.value("etcd_keys", std::map<std::string, std::string>()))
      details.etcd_keys[Unhex(key).value_or("")] = Unhex(value).value_or("");
    return details;
  } catch (const nlohmann::json::exception&) {
    return DataLoss("a backup's details are malformed");
  }
}

// The copy was made after all of the changes, so it lacks what a later deletion has removed.
RangeSet BackupDetails::ReplacedAt(uint64_t ts) const {
  const RangeSet earlier = RangesWhere(changes, [ts](const auto& c) { return c.begin_ts <= ts; });
  return earlier.Intersection(copied).Without(
      RangesWhere(changes, [ts](const auto& c) { return c.deletion && c.begin_ts > ts; }));
}

RangeSet BackupDetails::ChangedAfter(uint64_t ts) const {
  return RangesWhere(changes, [ts](const auto& c) { return c.end_ts > ts; });
}

RangeSet BackupDetails::DeletedAfter(uint64_t ts) const {
  return RangesWhere(changes, [ts](const auto& c) { return c.deletion && c.end_ts > ts; });
}

}  // namespace tikv::client
