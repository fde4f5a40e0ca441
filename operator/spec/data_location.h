// Where a server's files end up, after the user's podTemplate and configuration have had their say.
#pragma once

#include <string>
#include <vector>

#include "operator/api/fields.h"

namespace tikv_operator::spec {

// One folder that a server must find again after a restart.
struct DataLocation {
  std::string path;  // In the container.
  // The kind or name of the volume that is mounted there, and the folder within that.
  std::string volume, folder;
  bool on_own_claim = false;

  bool SameAs(const DataLocation& other) const {
    return volume == other.volume && folder == other.folder;
  }
};

// Of a PD member's data, or of a store's data and Raft log.  `config` is the server's TOML.
std::vector<DataLocation> DataLocationsOf(const api::Json& pod, const std::string& config);

}  // namespace tikv_operator::spec
