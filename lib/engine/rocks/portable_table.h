// Table files that belong to no database: those of backups, which TiKV reads and writes too.
#pragma once

#include <absl/functional/function_ref.h>

#include <functional>
#include <memory>
#include <string_view>

#include "lib/engine/engine.h"

namespace tikv {
class File;
}

namespace tikv::engine {

// Takes the next bytes of a file.  An error fails the writer.  A writer that is destroyed before
// Finish may still call it.
using ByteSink = std::function<absl::Status(std::string_view)>;

enum class TableCompression : uint8_t { kLz4, kSnappy, kZstd };

// `level` 0 is the algorithm's default.
std::unique_ptr<SstWriter> NewPortableTable(TableCompression compression, int level, ByteSink sink);

// Returns whether to go on.
using PairVisitor =
    absl::FunctionRef<absl::StatusOr<bool>(std::string_view key, std::string_view value)>;
// Visits the pairs in order.  DataLoss if the file is damaged, or is no table.
absl::Status ScanPortableTable(const File& file, PairVisitor visit);

}  // namespace tikv::engine
