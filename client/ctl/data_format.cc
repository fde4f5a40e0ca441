#include "client/ctl/data_format.h"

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

}  // namespace

absl::StatusOr<std::string> DataFormat::ParseKey(const std::string& text) const {
  return hex ? ParseTypedKey(text, hex) : ApplyEscapes(text, escapes);
}

absl::StatusOr<std::string> DataFormat::ParseValue(const std::string& text) const {
  return hex || escapes == Escapes::kDecoded ? ParseKey(text) : text;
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
    if (json) {
      out.text += Line(*this, {{"key", Show(key)}, {"value", Show(value)}}, "");
    } else {
      out.text.append(Show(key)).append(key_only ? "" : "\t" + Show(value)).append("\n");
    }
  }
  return out;
}

RawOutput DataFormat::Ok() const { return {Line(*this, {{"ok", true}}, "ok")}; }

RawOutput DataFormat::Swap(const SwapResult& result) const {
  const nlohmann::json previous =
      result.previous ? nlohmann::json(Show(*result.previous)) : nlohmann::json(nullptr);
  const std::string found =
      result.previous ? "holds \"" + Show(*result.previous) + "\"" : "is absent";
  return RawOutput{Line(*this, {{"swapped", result.swapped}, {"previous", previous}},
                        result.swapped ? "swapped" : "not swapped: the key " + found),
                   result.swapped};
}

}  // namespace tikv::client
