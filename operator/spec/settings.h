// Configuration key by key: what changes, and what can be taken over without a restart.
#pragma once

#include <map>
#include <string>

#include "operator/api/fields.h"

namespace tikv_operator::spec {

// Values by dotted key: "raftstore.raft-log-gc-threshold".
using Settings = std::map<std::string, api::Json>;

// Of a TOML text; comments and order do not count.  Empty when it is not TOML.
Settings ReadSettings(const std::string& toml);

// Moves out of `all` what PD keeps for all of its members, for which its file only counts when a
// cluster begins.  What follows from the TikvCluster's own fields is dropped.
Settings TakeSharedByPd(Settings* all);

// From one configuration to another.
struct SettingsChange {
  Settings changed;     // With their new values.
  std::string dropped;  // A key that the new one lacks: only a restart brings its default back.
};
SettingsChange Compare(const Settings& from, const Settings& to);

// "log.level, raftstore.x", for people.
std::string KeysOf(const Settings& settings);

}  // namespace tikv_operator::spec
