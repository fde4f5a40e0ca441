// Between the types of tikv.h and the driver's.
#pragma once

#include <absl/status/statusor.h>

#include <string>
#include <vector>

#include "client/c/tikv.h"
#include "client/txn_client.h"
#include "lib/base/key_range.h"
#include "lib/base/status.h"

namespace tikv::client {

inline std::string_view ViewOf(tikv_bytes bytes) { return {bytes.data, bytes.size}; }
inline std::string CopyOf(tikv_bytes bytes) { return std::string(ViewOf(bytes)); }
inline std::string CopyOf(const char* text) { return text == nullptr ? "" : text; }
inline tikv_bytes BytesOf(const std::string& text) { return {text.data(), text.size()}; }
std::vector<std::string> CopyOf(const tikv_bytes* keys, size_t count);
KeyRange CopyOf(const tikv_range& range);
absl::StatusOr<ScanOptions> ScanOf(const tikv_range& range, uint32_t flags);

tikv_code CodeFor(const absl::Status& status);
// Also keeps its text for tikv_last_message.
tikv_code Report(const absl::Status& status);
// TIKV_CLOSED.
absl::Status Closed(std::string_view what);
absl::Status NullHandle();

// NULL gives the defaults.  A later release's struct is accepted if its further fields are zero.
template <class Options>
absl::StatusOr<Options> ReadOptions(const Options* given) {
  constexpr size_t kLargest = 4096;
  if (given == nullptr) return Options{};
  if (given->struct_size < sizeof(Options) || given->struct_size > kLargest) {
    return InvalidArgument("struct_size must be the size of the options");
  }
  const std::string_view bytes(reinterpret_cast<const char*>(given), given->struct_size);
  if (bytes.find_first_not_of('\0', sizeof(Options)) == bytes.npos) return *given;
  return InvalidArgument("an option needs a later release of libtikv than {}", tikv_version());
}

}  // namespace tikv::client
