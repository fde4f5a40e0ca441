#include "lib/objstore/object_store.h"

#include <algorithm>

#include "lib/base/status.h"

namespace tikv::objstore {

absl::Status ObjectStore::Put(const std::string& name, std::string_view bytes) {
  ASSIGN_OR_RETURN(const std::unique_ptr<ObjectWriter> writer, Create(name));
  RETURN_IF_ERROR(writer->Append(bytes));
  return writer->Commit();
}

absl::StatusOr<std::string> ObjectStore::Get(const std::string& name, size_t max_bytes) {
  std::string bytes;
  RETURN_IF_ERROR(Read(name, [&](std::string_view piece) {
    if (bytes.append(piece).size() <= max_bytes) return absl::OkStatus();
    return DataLoss("{} is larger than {} bytes", name, max_bytes);
  }));
  return bytes;
}

absl::Status ObjectStore::RemoveFolder(const std::string& folder) {
  Remove(folder).IgnoreError();  // A symbolic link goes here, so its target is not emptied.
  ASSIGN_OR_RETURN(const std::vector<Entry> entries, List(folder));
  for (const Entry& entry : entries) {
    const std::string name = folder + "/" + entry.name;
    RETURN_IF_ERROR(entry.is_folder ? RemoveFolder(name) : Remove(name));
  }
  return Remove(folder);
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
