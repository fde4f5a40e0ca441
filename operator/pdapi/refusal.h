// A server's answer to a change of its configuration.
#pragma once

#include <optional>
#include <string>

namespace tikv_operator::pdapi {

// A plain value.
struct ConfigRefusal {
  std::string text;  // In the server's words; empty if it has taken the change.
  std::optional<bool> needs_restart = {};  // Unset if the server has declared no reason.
};

}  // namespace tikv_operator::pdapi
