// The files of `tikv-ctl export` and `import`.  Both formats carry any bytes unchanged.
//
//   {"key":"a","value":"text"}          key,value,encoding
//   {"key":"b","value_base64":"AP8="}   a,text,
//                                       Yg==,AP8=,base64
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "client/admin/typed_key.h"
#include "client/raw_client.h"
#include "client/rows/text_file.h"

namespace tikv::client {

inline constexpr std::string_view kCsvHeader = "key,value,encoding\n";
void AppendCsvRow(const KeyValue& row, std::string* out);
void AppendJsonRow(const KeyValue& row, std::string* out);

// How to read a file that `export` has not written.
struct RowOptions {
  // Empty: "key" and "value", and other columns or fields are refused.
  std::string key_column, value_column;
  Escapes escapes = Escapes::kUnstated;
  uint64_t from_line = 0;  // Rows that begin earlier are skipped, even bad ones.
  // For CSV.
  bool no_header = false;
  char delimiter = 0;  // 0: the header's, or else a comma.
};

// Not thread-safe.
class RowReader {
 public:
  virtual ~RowReader() = default;
  // nullopt at the end.  An error is final.
  virtual absl::StatusOr<std::optional<KeyValue>> Next() = 0;
  // Where the last row or error begins.
  virtual uint64_t line() const = 0;
  // Lines with text that were passed over above a header.
  virtual uint64_t title_lines() const { return 0; }
};

// `file` must outlive the reader.
std::unique_ptr<RowReader> NewCsvReader(TextFile* file, RowOptions options);
std::unique_ptr<RowReader> NewJsonReader(TextFile* file, RowOptions options);

}  // namespace tikv::client
