// Guards a server against starting on the wrong disk: whoever runs it names, in the environment,
// the identity that the data directory must have.
#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <cstdint>
#include <string>
#include <string_view>

namespace tikv {
class FileSystem;
}

namespace tikv::config {

// Whose data a directory holds. 0 means unknown, or in an expectation, any.
struct DataIdentity {
  uint64_t cluster_id = 0;
  uint64_t server_id = 0;  // Of the store or the PD member.

  bool empty() const { return cluster_id == 0 && server_id == 0; }
};

// Reads two variables with `lookup`; one that is empty expects nothing. InvalidArgument unless the
// others are positive decimal numbers.
absl::StatusOr<DataIdentity> ExpectedIdentity(std::string (*lookup)(const char*),
                                              const char* cluster_variable,
                                              const char* server_variable);

// OK when nothing is expected, or when `found` is not empty and no id in it contradicts `expected`.
// Errors are one sentence with both identities. `kind` is "store" or "member".
absl::Status CheckDataIdentity(const DataIdentity& expected, const DataIdentity& found,
                               std::string_view kind, const std::string& data_dir);

// Where a directory keeps data. Files at the top of a data directory are only locks and settings.
enum class DataIn { kSubfolders, kAnyEntry };

// Call it before reporting that there is no identity: whoever sees exit code 66 may discard the
// disk. An error unless `dir` is missing or has no data. Empty folders, lost+found, hidden names
// and the folder of `log_file` do not count.
absl::Status CheckNoData(FileSystem* fs, const std::string& dir, DataIn where,
                         std::string_view log_file);

// The exit code for a server that fails with `status`. For errors of CheckDataIdentity it is 66
// (EX_NOINPUT) when there was no identity and 65 (EX_DATAERR) when there was another; else 1.
int ExitCodeOf(const absl::Status& status);

}  // namespace tikv::config
