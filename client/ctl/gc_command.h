// tikv-ctl gc: shows and moves garbage collection through PD's REST API.  Each function returns the
// text to print.
#pragma once

#include <absl/functional/function_ref.h>
#include <absl/status/statusor.h>

#include <map>
#include <string>
#include <string_view>

#include "client/admin/pd_api.h"

namespace tikv::client {

// What was typed.
struct GcCommand {
  // Options by their names, which are those of PD's routes.  PD checks them; empty ones are not
  // sent.
  std::map<std::string, std::string> fields;
  bool no_wait = false;
  bool json = false;
};

absl::StatusOr<std::string> ShowGc(const PdApi& pd, const GcCommand& command);
absl::StatusOr<std::string> SetGcLifetime(const PdApi& pd, const GcCommand& command);
// Unless `no_wait`, tells `progress` each phase, and fails if the run falls short of its target.
absl::StatusOr<std::string> RunGc(const PdApi& pd, const GcCommand& command,
                                  absl::FunctionRef<void(std::string_view)> progress);
absl::StatusOr<std::string> SetGcBarrier(const PdApi& pd, const GcCommand& command);
absl::StatusOr<std::string> DeleteGcBarrier(const PdApi& pd, const GcCommand& command);

}  // namespace tikv::client
