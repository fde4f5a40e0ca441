// ObjectStore: the files under a folder, or under a prefix of an S3 bucket.
#pragma once

#include <absl/functional/function_ref.h>
#include <absl/status/statusor.h>

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace tikv::objstore {

// An object appears whole at Commit, or not at all.  Not thread-safe; must not outlive its store.
class ObjectWriter {
 public:
  virtual ~ObjectWriter() = default;
  virtual absl::Status Append(std::string_view bytes) = 0;
  // Makes it durable, replacing an object of the same name.  The last call.
  virtual absl::Status Commit() = 0;
};

// One item of a listing.
struct Entry {
  std::string name;  // Within its folder.
  uint64_t size = 0;
  bool is_folder = false;
};

// Names are relative paths (see CheckName).  Calls block, and take a bounded amount of memory.
// Errors: NotFound, PermissionDenied, ResourceExhausted for lack of space, FailedPrecondition for
// an archived object, InvalidArgument for wrong settings, and Unavailable for what may pass.  They
// never contain credentials.  Thread-safe.
class ObjectStore {
 public:
  using Sink = absl::FunctionRef<absl::Status(std::string_view)>;

  virtual ~ObjectStore() = default;
  virtual absl::StatusOr<std::unique_ptr<ObjectWriter>> Create(const std::string& name) = 0;
  // Passes the object to `sink` in pieces.
  virtual absl::Status Read(const std::string& name, Sink sink) = 0;
  // What is directly in `folder` ("": at the top); nothing if it is missing.
  virtual absl::StatusOr<std::vector<Entry>> List(const std::string& folder) = 0;
  // An object; OK if it is missing.
  virtual absl::Status Remove(const std::string& name) = 0;
  // With its parents, so that all who may write at the top may write in it.  Create does the same,
  // but a second user could find the folder before it is open to them.  Does nothing on S3.
  virtual absl::Status CreateFolder(const std::string& folder) = 0;
  // With all that is in it; OK if it is missing.
  virtual absl::Status RemoveFolder(const std::string& folder) = 0;

  // For metadata, which must stay readable: the location's storage class does not apply.
  virtual absl::Status Put(const std::string& name, std::string_view bytes) = 0;
  // The same, but AlreadyExists if there is such an object, which may be from a repeated attempt of
  // this call.  Unimplemented if the server cannot do that.  Some ignore the condition instead.
  virtual absl::Status PutIfAbsent(const std::string& name, std::string_view bytes) = 0;
  absl::StatusOr<std::string> Get(const std::string& name, size_t max_bytes);
};

// InvalidArgument unless it is a relative path without "." or "..", empty parts or control
// characters.
absl::Status CheckName(std::string_view name);

}  // namespace tikv::objstore
