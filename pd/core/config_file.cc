#include "pd/core/config_file.h"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "lib/base/status.h"
#include "lib/config/literal.h"
#include "pd/core/config_keys.h"
#include "pd/core/duration.h"

namespace tikv::pd {
namespace {

struct FileItem {
  std::string key;
  const config::Literal* literal;
};

// The members of `table` that have a rule, under their dotted names.
void CollectItems(const std::string& prefix, const config::Table& table,
                  std::vector<FileItem>* out) {
  for (const auto& [name, literal] : table) {
    const std::string key = prefix + name;
    const bool cluster_wide = Config::Defaults().contains(key.substr(0, key.find('.')));
    if (!cluster_wide || name.find('.') != std::string::npos) continue;
    if (ConfigKeys().Find(key) != nullptr) {
      out->push_back({key, &literal});
    } else if (const auto* inner = std::get_if<config::Table>(&literal.value)) {
      CollectItems(key + ".", *inner, out);
    }
  }
}

// Null when the document has no such key.
Config::Json ValueAt(const Config::Json& document, std::string key) {
  std::replace(key.begin(), key.end(), '.', '/');
  const Config::Json::json_pointer pointer("/" + key);
  return document.contains(pointer) ? document.at(pointer) : Config::Json();
}

std::string_view ExpectedFor(const std::string& key) {
  const Config::Json model = ValueAt(Config::Defaults(), key);
  if (key == "replication.location-labels") return "an array of strings";
  if (key == "cluster-version") return "a version such as \"8.5.0\"";
  if (model == "true" || model == "false" || key.starts_with("schedule.disable-")) {
    return "true or false";
  }
  if (model.is_string()) {
    const bool duration = key == "gc.lifetime" || ParseDuration(model.get<std::string>());
    return duration ? "a duration such as \"30m\"" : "a string";
  }
  if (model.is_number()) return model.is_number_float() ? "a number" : "an integer of at least 0";
  return model.is_object() ? "a table" : "an array of tables";
}

absl::Status ApplyItems(const std::vector<FileItem>& items, size_t count, Config* config) {
  Config::Json changes = Config::Json::object();
  for (size_t i = 0; i < count; ++i) {
    changes[items[i].key] =
        Config::Json::parse(config::WriteJson(*items[i].literal), nullptr, false);
  }
  return config->Update(changes);
}

}  // namespace

std::vector<std::string> FileConfig::OverriddenBy(const Config& stored) const {
  std::vector<std::string> sentences;
  for (const std::string& key : keys) {
    const Config::Json wanted = ValueAt(config.document(), key);
    const Config::Json actual = ValueAt(stored.document(), key);
    const bool works = ConfigKeys().Find(key)->kind == config::KeyRule::Kind::kWorks;
    if (!works || wanted == actual || key == "cluster-version") continue;
    sentences.push_back(fmt::format(
        "{} = {} in the configuration file has no effect: the cluster has stored {}; change it "
        "through /pd/api/v1/config",
        key, wanted.dump(), actual.is_null() ? "none" : actual.dump()));
  }
  return sentences;
}

absl::StatusOr<FileConfig> ReadFileConfig(std::string_view toml, std::string_view name) {
  ASSIGN_OR_RETURN(config::Table table, config::ParseToml(toml, name));
  RETURN_IF_ERROR(ConfigKeys().Review(name, &table).status());
  std::vector<FileItem> items;
  CollectItems("", table, &items);
  FileConfig file;
  const absl::Status status = ApplyItems(items, items.size(), &file.config);
  if (status.ok()) {
    for (const FileItem& item : items) file.keys.push_back(Config::StoredKey(item.key));
    return file;
  }
  // Values are checked together, so the culprit is the first item with which the error appears.
  size_t count = 1;
  while (count < items.size() && ApplyItems(items, count, &file.config) != status) {
    file.config = Config();
    ++count;
  }
  const FileItem& wrong = items[count - 1];
  return InvalidArgument("{}{} = {}: {}", config::Place(name, wrong.literal->line), wrong.key,
                         config::WriteToml(*wrong.literal),
                         absl::IsInvalidArgument(status)
                             ? fmt::format("expected {}", ExpectedFor(wrong.key))
                             : std::string(Message(status)));
}

}  // namespace tikv::pd
