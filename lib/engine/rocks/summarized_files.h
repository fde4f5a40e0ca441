// TableFiles on RocksDB.  Included by this folder only.
//
// A file's summary is stored in its property "tikv.summary", which older releases neither write nor
// read.
#pragma once

#include <rocksdb/db.h>
#include <rocksdb/table_properties.h>

#include <memory>

#include "lib/engine/rocks/properties.h"
#include "lib/engine/table_files.h"

namespace tikv::engine {

class Activity;
class SuspectFiles;

// Stores a summary in every file that RocksDB writes.
rocksdb::TablePropertiesCollector* NewSummaryCollector(const SummarizerFactory& summarizer);

// For IteratorOptions::needs_file.
bool NeedsTable(const SummaryFilter& filter, const rocksdb::TableProperties& table);

// The files of the write family.  All pointers must outlive the result.
std::unique_ptr<TableFiles> NewSummarizedFiles(rocksdb::DB* db, const Handles& handles,
                                               SummarizerFactory summarizer, Activity* activity,
                                               SuspectFiles* suspects);

}  // namespace tikv::engine
