#include "client/ctl/raw_command.h"

#include <nlohmann/json.hpp>

#include "lib/base/bytes.h"
#include "lib/base/status.h"

namespace tikv::client {
namespace {

using nlohmann::json;

// JSON strings are text: bytes that are none go out as \xNN too.
std::string Line(const DataFormat& c, const json& object, const std::string& text) {
  return c.json ? object.dump() + "\n" : text + "\n";
}

absl::StatusOr<RawOutput> Scan(RawClient* client, const RawCommand& c, const std::string& start) {
  ASSIGN_OR_RETURN(const std::string end, c.Parse(c.end));
  ASSIGN_OR_RETURN(const auto pairs, c.reverse ? client->ReverseScan(start, end, c.limit, c.options)
                                               : client->Scan(start, end, c.limit, c.options));
  return c.Pairs(pairs, c.options.key_only);
}

absl::StatusOr<RawOutput> Cas(RawClient* client, const RawCommand& c, const std::string& key) {
  ASSIGN_OR_RETURN(const std::string value, c.Parse(c.value));
  std::optional<std::string> expected;
  if (!c.expect_absent) {
    ASSIGN_OR_RETURN(expected, c.Parse(c.expected));
  }
  ASSIGN_OR_RETURN(const SwapResult result,
                   client->CompareAndSwap(key, expected, value, c.options));
  const json previous = result.previous ? json(c.Show(*result.previous)) : json(nullptr);
  const std::string found =
      result.previous ? "holds \"" + c.Show(*result.previous) + "\"" : "is absent";
  return RawOutput{Line(c, {{"swapped", result.swapped}, {"previous", previous}},
                        result.swapped ? "swapped" : "not swapped: the key " + found),
                   result.swapped};
}

}  // namespace

absl::StatusOr<std::string> DataFormat::Parse(const std::string& text) const {
  std::optional<std::string> bytes = hex ? Unhex(text) : text;
  if (!bytes) return InvalidArgument("\"{}\" is not hex", text);
  return *std::move(bytes);
}

std::string DataFormat::Show(std::string_view bytes) const {
  return hex ? Hex(bytes) : Printable(bytes);
}

RawOutput DataFormat::Value(const std::string& key, const std::optional<std::string>& value) const {
  if (value) return {Line(*this, {{"key", Show(key)}, {"value", Show(*value)}}, Show(*value))};
  const std::string text = fmt::format("key \"{}\" does not exist", Show(key));
  return {Line(*this, {{"key", Show(key)}, {"value", nullptr}}, text), false};
}

RawOutput DataFormat::Pairs(const std::vector<KeyValue>& pairs, bool key_only) const {
  RawOutput out;
  for (const auto& [key, value] : pairs) {
    out.text += Line(*this, {{"key", Show(key)}, {"value", Show(value)}},
                     key_only ? Show(key) : Show(key) + "\t" + Show(value));
  }
  return out;
}

RawOutput DataFormat::Ok() const { return {Line(*this, {{"ok", true}}, "ok")}; }

absl::StatusOr<RawOutput> RunRaw(RawClient* client, const RawCommand& c) {
  ASSIGN_OR_RETURN(const std::string key, c.Parse(c.key));
  if (c.verb == "get") {
    ASSIGN_OR_RETURN(const std::optional<std::string> value, client->Get(key, c.options));
    return c.Value(key, value);
  }
  if (c.verb == "scan") return Scan(client, c, key);
  if (c.verb == "cas") return Cas(client, c, key);
  if (c.verb == "put") {
    ASSIGN_OR_RETURN(const std::string value, c.Parse(c.value));
    RETURN_IF_ERROR(client->Put(key, value, c.options));
  } else {
    RETURN_IF_ERROR(client->Delete(key, c.options));
  }
  return c.Ok();
}

}  // namespace tikv::client
