#include "operator/spec/data_location.h"

#include <absl/strings/str_split.h>

#include "operator/spec/names.h"
#include "operator/spec/settings.h"

namespace tikv_operator::spec {
namespace {

using api::At, api::Json, api::TextAt;

// With a slash at its end.
std::string Folder(const std::string& path) {
  std::string folder = "/";
  for (const auto part : absl::StrSplit(path, '/', absl::SkipEmpty())) {
    if (part == "..") {
      folder.erase(folder.rfind('/', std::max<size_t>(folder.size(), 2) - 2) + 1);
    } else if (part != ".") {
      folder += std::string(part) + "/";
    }
  }
  return folder;
}

std::string TextOf(const Json& value) { return value.is_string() ? value.get<std::string>() : ""; }

// A template's arguments replace the operator's.
std::string DataDirOf(const Json& container, std::string dir) {
  std::string previous;
  for (const char* list : {"command", "args"}) {
    for (const Json& item : At(container, {list})) {
      const std::string arg = TextOf(item);
      for (const std::string flag : {"--data-dir", "--store", "-s"}) {
        if (previous == flag) dir = arg;
        if (arg.starts_with(flag + "=")) dir = arg.substr(flag.size() + 1);
      }
      previous = arg;
    }
  }
  return dir;
}

DataLocation Locate(const Json& pod, const Json& container, const std::string& path) {
  DataLocation location{.path = Folder(path), .volume = "no volume"};
  const Json* mount = nullptr;
  size_t longest = 0;
  for (const Json& candidate : At(container, {"volumeMounts"})) {
    const std::string at = Folder(TextAt(candidate, {"mountPath"}));
    if (!location.path.starts_with(at) || at.size() < longest) continue;
    mount = &candidate;
    longest = at.size();
  }
  if (mount == nullptr) return location;
  location.folder = Folder(TextAt(*mount, {"subPath"}) + TextAt(*mount, {"subPathExpr"}) + "/" +
                           location.path.substr(longest));
  const std::string name = TextAt(*mount, {"name"}), instance = TextAt(pod, {"metadata", "name"});
  location.volume = "volume " + name;
  for (const Json& volume : At(pod, {"spec", "volumes"})) {
    if (TextAt(volume, {"name"}) != name) continue;
    const std::string claim = TextAt(volume, {"persistentVolumeClaim", "claimName"});
    location.on_own_claim = claim == ClaimName(instance) || claim == RaftLogClaimName(instance);
    location.volume = location.on_own_claim ? "claim " + claim : "volume " + api::ToText(volume);
  }
  return location;
}

}  // namespace

std::vector<DataLocation> DataLocationsOf(const Json& pod, const std::string& config) {
  const std::string component = TextAt(pod, {"metadata", "labels", api::kComponentLabel});
  Settings settings = ReadSettings(config);
  for (const Json& container : At(pod, {"spec", "containers"})) {
    if (TextAt(container, {"name"}) != component) continue;
    const bool pd = component == kPd;
    const std::string data =
        DataDirOf(container, TextOf(settings[pd ? "data-dir" : "storage.data-dir"]));
    if (pd) return {Locate(pod, container, data)};
    const std::string log = TextOf(settings["raft-engine.dir"]);
    return {Locate(pod, container, data + "/db"),
            Locate(pod, container, log.empty() ? data + "/raft-engine" : log)};
  }
  return {};
}

}  // namespace tikv_operator::spec
