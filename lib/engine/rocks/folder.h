// The database's folder before it is opened.  Included by this folder only.
#pragma once

#include <absl/status/status.h>
#include <rocksdb/options.h>

#include <string>

namespace tikv::engine {

// Creates `dir` durably if it is missing.  Fails if it holds a foreign or incomplete database.
absl::Status PrepareFolder(const std::string& dir, const rocksdb::DBOptions& db_options);

}  // namespace tikv::engine
