// What PD does with each configuration key of the original: it works, has no effect, or is refused.
#pragma once

#include <absl/status/status.h>

#include <nlohmann/json_fwd.hpp>
#include <string>
#include <vector>

#include "lib/config/key_table.h"

namespace tikv::pd {

// The keys of the configuration file, those of one member (pd/node) and those of the cluster.
const config::KeyTable& ConfigKeys();

// Looks up each value of `after` that `before` lacks or has otherwise, under its dotted name behind
// `prefix`.  Appends a sentence to `notes` for each that has no effect; InvalidArgument for one
// that is refused.  Tools read a section and post it back whole, so unchanged values pass in
// silence.
absl::Status ReviewChanges(const config::KeyTable& keys, const std::string& prefix,
                           const nlohmann::ordered_json& before,
                           const nlohmann::ordered_json& after, std::vector<std::string>* notes);

// Appends the members of `object` with their values, for the reference page.  An inner object
// counts as one value if it has a rule of its own.
void ListJsonKeys(const config::KeyTable& keys, const std::string& prefix,
                  const nlohmann::ordered_json& object, std::vector<config::KeyInfo>* out);

}  // namespace tikv::pd
