// SuspectFiles: the table and blob files that errors have named.  Included by this folder only.
#pragma once

#include <absl/status/status.h>
#include <rocksdb/status.h>

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "lib/base/mutex.h"

namespace tikv::engine {

// Where reads and compactions leave their errors for TableDamage.  Does no I/O.  Thread-safe.
class SuspectFiles {
 public:
  // What an error in a file leads to.
  enum class Response : uint8_t {
    kRetryElsewhere,
    kFailRead,
    kStopWrites,  // Once a compaction has it.  Reads fail too.
  };

  // Unless `enabled`, no file is recorded and every response is kStopWrites.
  SuspectFiles(const std::string& dir, bool enabled) : prefix_(dir + "/"), enabled_(enabled) {}

  // Records the file that `error` calls corrupt; call it on the thread that met the error.  Returns
  // whether the engine can go on.
  bool Tolerate(const rocksdb::Status& error) { return Note(error) != Response::kStopWrites; }
  // The same for a read.  Returns the error for the reader.
  absl::Status FailRead(const rocksdb::Status& error, std::string_view what);

  // Does nothing if the file is listed.
  void Add(const std::string& name, std::string error);
  // REQUIRES: the file is listed.
  void SetResponse(const std::string& name, Response response);
  void Remove(const std::string& name);
  // The first error of each file, by name.
  std::map<std::string, std::string> List() const;

 private:
  struct Suspect {
    std::string error;
    Response response = Response::kRetryElsewhere;
  };

  Response Note(const rocksdb::Status& error);
  std::optional<std::string> FileNamedIn(const std::string& text) const;

  const std::string prefix_;
  const bool enabled_;
  mutable Mutex mutex_;
  std::map<std::string, Suspect> files_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace tikv::engine
