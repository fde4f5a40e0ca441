// CsvRecord: one record of RFC 4180, put together from its lines.
#pragma once

#include <absl/status/statusor.h>

#include <string>
#include <string_view>
#include <vector>

namespace tikv::client {

// Without the spaces, tabs and no-break spaces around it.
std::string_view Unpadded(std::string_view text);

// Fields keep their padding, but padding around quotes is dropped.
class CsvRecord {
 public:
  // What stands between two delimiters.
  struct Field {
    std::string text;
    bool quoted = false;
  };

  explicit CsvRecord(char delimiter) : delimiter_(delimiter) {}

  // `line` includes its end.  Returns false if a quoted field goes on in the next.
  // An error leaves the record's end unknown.
  absl::StatusOr<bool> Add(std::string_view line);
  // The first fault that Add could read past.
  const absl::Status& fault() const { return fault_; }
  std::vector<Field>& fields() { return fields_; }

 private:
  void TakeQuoted(std::string_view* line);

  const char delimiter_;
  std::vector<Field> fields_;
  absl::Status fault_;
  bool in_quotes_ = false;
  size_t bytes_ = 0;
};

}  // namespace tikv::client
