// The running configuration behind the status address.
#pragma once

#include <mutex>
#include <string>

#include "lib/config/config.h"
#include "lib/env/file_system.h"
#include "server/config/config.h"
#include "server/service/status_service.h"

namespace tikv::server {

// Thread-safe.  `files` must outlive it.
class LiveConfig : public ConfigAccess {
 public:
  // `path`: the file given by --config; "" when there is none: then changes go to last_tikv.toml.
  LiveConfig(NodeConfig config, std::string path, FileSystem* files)
      : live_(std::move(config)), path_(std::move(path)), files_(files) {}

  // Where remarks about changes go.  Call it before the first change.
  void SetLog(log::Logger log) { log_ = std::move(log); }

  // Readers and observers get the effective configuration.  What was given is kept, so that a
  // derived value follows a later change.
  std::shared_ptr<const NodeConfig> Get() const {
    return std::make_shared<const NodeConfig>(live_.Get()->Effective());
  }
  void Observe(config::Live<NodeConfig>::Observer observer);
  // Writes last_tikv.toml, the configuration of the last start, into the data folder.
  absl::Status WriteLast();
  // What the last process wrote there; nullopt if that cannot be read.
  std::optional<NodeConfig> ReadLast() const;

  std::string Json() override;
  // Persisting changes these keys in the file, atomically; its other text stays as it is.
  absl::StatusOr<std::string> Change(std::string_view changes, bool persist) override;
  absl::StatusOr<std::string> Reload() override;

 private:
  std::string LastPath() const;
  // Returns remarks about keys without effect and values that are lowered.
  absl::StatusOr<std::vector<std::string>> Apply(std::string_view changes);
  // Logs the remarks, and returns them as lines.
  std::string Publish(const std::vector<std::string>& remarks) const;
  absl::Status Persist(std::string_view changes);

  config::Live<NodeConfig> live_;
  const std::string path_;
  FileSystem* const files_;
  log::Logger log_;
  std::mutex change_mutex_;  // Held over a change of live_ and of the file.
};

}  // namespace tikv::server
