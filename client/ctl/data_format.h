// How tikv-ctl reads and prints keys and values.
#pragma once

#include <absl/status/statusor.h>

#include <string>
#include <string_view>

#include "client/admin/printable.h"
#include "client/admin/typed_key.h"
#include "client/raw_client.h"

namespace tikv::client {

// What to print; `done` is false when a key is absent (get) or was not swapped (cas).
struct RawOutput {
  std::string text;
  bool done = true;
};

// How commands read and print keys and values.
struct DataFormat {
  absl::StatusOr<std::string> ParseKey(const std::string& text) const;
  // Takes backslashes literally unless told otherwise.
  absl::StatusOr<std::string> ParseValue(const std::string& text) const;
  std::string Show(std::string_view bytes) const;
  // The output of get, of scan, of cas and of a write.
  RawOutput Value(const std::string& key, const std::optional<std::string>& value) const;
  RawOutput Pairs(const std::vector<KeyValue>& pairs, bool key_only) const;
  RawOutput Swap(const SwapResult& result) const;
  RawOutput Ok() const;

  bool hex = false;
  bool json = false;
  Escapes escapes = Escapes::kUnstated;
};

}  // namespace tikv::client
