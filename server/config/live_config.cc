#include "server/config/live_config.h"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>

#include "lib/base/status.h"
#include "lib/env/posix/rewrite_file.h"

namespace tikv::server {
namespace {

// TiDB's SET CONFIG shows a reply only if it is an error.
absl::Status CheckChangesHaveEffect(std::string_view changes, NodeConfig config) {
  std::vector<std::string> no_effect;
  RETURN_IF_ERROR(config::ChangeByJson(changes, /*online_only=*/true, &config, &no_effect));
  // BR sets this key around a restore, and reads it back.
  std::erase_if(no_effect,
                [](const std::string& s) { return s.starts_with("gc.ratio-threshold "); });
  if (no_effect.empty()) return absl::OkStatus();
  return FailedPrecondition("{}", fmt::join(no_effect, "; "));
}

}  // namespace

void LiveConfig::Observe(config::Live<NodeConfig>::Observer observer) {
  live_.Observe([observer = std::move(observer)](const NodeConfig& given) {
    return observer(given.Effective());
  });
}

std::string LiveConfig::Json() { return config::ToJson(*Get()); }

std::string LiveConfig::LastPath() const {
  return JoinPath(live_.Get()->storage.data_dir, "last_tikv.toml");
}

std::optional<NodeConfig> LiveConfig::ReadLast() const {
  const absl::StatusOr<std::string> text = ReadFile(files_, LastPath());
  NodeConfig last;
  if (!text.ok() || !config::LoadToml(*text, LastPath(), /*strict=*/false, &last).ok())
    return std::nullopt;
  return last;
}

absl::Status LiveConfig::WriteLast() {
  return WriteFileAtomic(files_, LastPath(), config::ToToml(*live_.Get()));
}

absl::StatusOr<std::string> LiveConfig::Change(std::string_view changes, bool persist) {
  std::lock_guard lock(change_mutex_);
  RETURN_IF_ERROR(CheckChangesHaveEffect(changes, *live_.Get()));
  ASSIGN_OR_RETURN(const std::vector<std::string> remarks, Apply(changes));
  std::string text = Publish(remarks);
  const absl::Status kept = persist ? Persist(changes) : absl::OkStatus();
  if (kept.ok()) return text;
  return Internal("config changed, but failed to persist change: {}", Message(kept));
}

absl::StatusOr<std::vector<std::string>> LiveConfig::Apply(std::string_view changes) {
  const std::vector<std::string> before = live_.Get()->Adjustments();
  std::vector<std::string> remarks;
  RETURN_IF_ERROR(live_.Change(changes, &remarks));
  for (std::string& adjustment : live_.Get()->Adjustments()) {
    if (std::count(before.begin(), before.end(), adjustment) == 0) {
      remarks.push_back(std::move(adjustment));
    }
  }
  return remarks;
}

std::string LiveConfig::Publish(const std::vector<std::string>& remarks) const {
  std::string text;
  for (const std::string& remark : remarks) {
    LOG_WARN_ALWAYS(log_, remark);
    text += remark + "\n";
  }
  return text;
}

absl::Status LiveConfig::Persist(std::string_view changes) {
  const std::string path = path_.empty() ? LastPath() : path_;
  absl::StatusOr<std::string> text = ReadFile(files_, path);
  if (absl::IsNotFound(text.status())) text = "";
  RETURN_IF_ERROR(text.status());
  ASSIGN_OR_RETURN(const std::string edited, config::PutIntoToml(*text, changes, *live_.Get()));
  return RewriteFile(path, edited);
}

// Only what may change online is taken over; the rest waits for the next start.
absl::StatusOr<std::string> LiveConfig::Reload() {
  if (path_.empty()) return InvalidArgument("this store was started without a configuration file");
  std::lock_guard lock(change_mutex_);
  ASSIGN_OR_RETURN(const std::string text, ReadFile(files_, path_));
  NodeConfig loaded = *live_.Get();
  ASSIGN_OR_RETURN(auto remarks, config::LoadToml(text, path_, /*strict=*/false, &loaded));
  RETURN_IF_ERROR(loaded.Validate());
  loaded.Complete();
  const auto before = nlohmann::json::parse(config::ToJson(*live_.Get()));
  const auto after = nlohmann::json::parse(config::ToJson(loaded));
  nlohmann::json changes = nlohmann::json::object();
  for (const config::KeyInfo& info : config::ListKeys(loaded)) {
    std::string pointer = "/" + info.key;
    std::replace(pointer.begin(), pointer.end(), '.', '/');
    const nlohmann::json::json_pointer at(pointer);
    if (!after.contains(at) || before.at(at) == after.at(at)) continue;
    if (NodeConfig::Keys().Find(info.key)->kind != config::KeyRule::Kind::kWorks) continue;
    if (info.online) {
      changes[info.key] = after.at(at);
    } else {
      remarks.push_back(
          fmt::format("{} = {} is not in effect: the store reads it only when it "
                      "starts, and a flag overrides it",
                      info.key, info.value));
    }
  }
  if (!changes.empty()) {
    ASSIGN_OR_RETURN(const std::vector<std::string> more, Apply(changes.dump()));
    remarks.insert(remarks.end(), more.begin(), more.end());
  }
  return Publish(remarks);
}

}  // namespace tikv::server
