#include <nlohmann/json.hpp>

#include "client/admin/printable.h"
#include "client/rows/fields.h"
#include "client/rows/rows.h"
#include "lib/config/json_error.h"

namespace tikv::client {
namespace {

using nlohmann::json;

constexpr char kBase64Suffix[] = "_base64";

void AppendMember(std::string_view name, const std::string& bytes, std::string* out) {
  const bool plain = IsPlainText(bytes);
  out->append("\"").append(name).append(plain ? "" : kBase64Suffix).append("\":");
  out->append(json(plain ? bytes : absl::Base64Escape(bytes)).dump());
}

class JsonReader final : public RowReader {
 public:
  JsonReader(TextFile* file, RowOptions options) : file_(file), options_(std::move(options)) {}

  absl::StatusOr<std::optional<KeyValue>> Next() override {
    for (;;) {
      const absl::StatusOr<std::string_view> line = file_->NextLine();
      if (file_->IsBefore(options_.from_line)) continue;
      ASSIGN_OR_RETURN(const std::string_view text, line);
      if (text.empty()) return std::nullopt;
      const size_t last = text.find_last_not_of(" \t\r\n");
      if (last != text.npos) return Parse(text.substr(0, last + 1));
    }
  }
  uint64_t line() const override { return file_->line(); }

 private:
  static absl::StatusOr<json> ParseObject(std::string_view text) {
    size_t names = 0;
    // What is nested is dropped, so that a line takes little more memory than its text.
    const auto keep = [&](int depth, json::parse_event_t event, const json&) {
      if (depth == 1 && event == json::parse_event_t::key) ++names;
      return depth <= 1;
    };
    const std::string_view trimmed = text.substr(text.find_first_not_of(" \t"));
    if (trimmed.starts_with('[') || trimmed == "{")
      return InvalidArgument(
          "each line must be one JSON object; `jq -c .` converts indented objects, and `jq -c "
          "'.[]'` an array");
    json object = json::parse(text, keep, /*allow_exceptions=*/false);
    if (object.is_object() && names != object.size())
      return InvalidArgument("a field appears twice");
    if (object.is_object()) return object;
    if (!trimmed.starts_with('{'))
      return InvalidArgument("this is not a JSON object; for CSV, add --format csv");
    const config::JsonError error = config::FindJsonError(text);
    return InvalidArgument("column {}: {}", error.column, error.what);
  }

  absl::StatusOr<std::optional<KeyValue>> Parse(std::string_view text) const {
    ASSIGN_OR_RETURN(json object, ParseObject(text));
    KeyValue row;
    ASSIGN_OR_RETURN(row.first, Take(&object, options_.key_column, "key"));
    ASSIGN_OR_RETURN(row.second, Take(&object, options_.value_column, "value"));
    if (object.empty() || !options_.value_column.empty()) return row;
    return InvalidArgument(
        "the field \"{}\" would be lost; to leave other fields out, add --value-column value",
        Printable(object.begin().key().substr(0, 100)));
  }

  absl::StatusOr<std::string> Take(json* object, const std::string& chosen,
                                   const std::string& role) const {
    const std::string& name = chosen.empty() ? role : chosen;
    auto member = object->find(name);
    const bool base64 = member == object->end();
    if (base64) member = object->find(name + kBase64Suffix);
    if (member == object->end())
      return InvalidArgument("there is no field \"{}\"; --{}-column names another", name, role);
    if (!member->is_string()) {
      return InvalidArgument(
          "\"{0}\" must be a string, not {1}; `jq -c '.{0} |= tostring'` converts it", name,
          member->type_name());
    }
    std::string text = std::move(member->get_ref<std::string&>());
    object->erase(member);
    return DecodeField(std::move(text), base64, options_.escapes);
  }

  TextFile* const file_;
  const RowOptions options_;
};

}  // namespace

void AppendJsonRow(const KeyValue& row, std::string* out) {
  AppendMember("key", row.first, &out->append("{"));
  AppendMember("value", row.second, &out->append(","));
  out->append("}\n");
}

std::unique_ptr<RowReader> NewJsonReader(TextFile* file, RowOptions options) {
  return std::make_unique<JsonReader>(file, std::move(options));
}

}  // namespace tikv::client
