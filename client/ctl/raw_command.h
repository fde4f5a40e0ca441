// `tikv-ctl raw get|put|delete|scan|cas`.
#pragma once

#include <absl/status/statusor.h>

#include <string>
#include <string_view>

#include "client/admin/printable.h"
#include "client/raw_client.h"

namespace tikv::client {

// What to print; `done` is false when a key is absent (get) or was not swapped (cas).
struct RawOutput {
  std::string text;
  bool done = true;
};

// How commands read and print keys and values.
struct DataFormat {
  absl::StatusOr<std::string> Parse(const std::string& text) const;
  std::string Show(std::string_view bytes) const;
  // The output of get, of scan and of a write.
  RawOutput Value(const std::string& key, const std::optional<std::string>& value) const;
  RawOutput Pairs(const std::vector<KeyValue>& pairs, bool key_only) const;
  RawOutput Ok() const;

  bool hex = false;
  bool json = false;
};

// One raw command as typed.
struct RawCommand : DataFormat {
  std::string verb;  // get, put, delete, scan, cas
  std::string keyspace;
  std::string key;
  std::string value;           // put and cas
  std::string end;             // scan
  std::string expected;        // cas
  bool expect_absent = false;  // cas
  bool reverse = false;
  uint32_t limit = 100;
  RawOptions options;
};

absl::StatusOr<RawOutput> RunRaw(RawClient* client, const RawCommand& command);

}  // namespace tikv::client
