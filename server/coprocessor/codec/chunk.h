// TypeChunk: TiDB's columnar layout of a reply.
//
//   column  row count (LE32), NULL count (LE32), bitmap of non-NULL rows if any is NULL,
//           row count + 1 offsets (LE64) if the type has no fixed width, the values
#pragma once

#include <string>

#include "server/coprocessor/types/column.h"

namespace tikv::copr {

// Appends the values at `rows`.  REQUIRES: column.type() == type.storage_type().
void AppendChunkColumn(const Column& column, Rows rows, const FieldType& type, std::string* out);

}  // namespace tikv::copr
