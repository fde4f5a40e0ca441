#include "lib/objstore/object_store.h"

#include <algorithm>

#include "lib/base/status.h"

namespace tikv::objstore {

absl::StatusOr<std::string> ObjectStore::Get(const std::string& name, size_t max_bytes) {
  std::string bytes;
  RETURN_IF_ERROR(Read(name, [&](std::string_view piece) {
    if (bytes.append(piece).size() <= max_bytes) return absl::OkStatus();
    return DataLoss("{} is larger than {} bytes", name, max_bytes);
  }));
  return bytes;
}

absl::Status CheckName(std::string_view name) {
  const auto is_control = [](char c) { return static_cast<uint8_t>(c) < 0x20 || c == '\\'; };
  if (name.size() > 1024 || std::ranges::any_of(name, is_control)) {
    return InvalidArgument("a path is too long, or has a backslash or a control character");
  }
  const std::string framed = fmt::format("/{}/", name);
  for (const char* part : {"//", "/./", "/../"}) {
    if (framed.find(part) != std::string::npos) {
      return InvalidArgument(R"(the path "{}" has a part that is empty, "." or "..")", name);
    }
  }
  return absl::OkStatus();
}

}  // namespace tikv::objstore
