// Memtables that are indexed by an EntryTree.  Included by this folder only.
#pragma once

#include <rocksdb/memtablerep.h>

#include <memory>

namespace tikv::engine {

// For ColumnFamilyOptions::memtable_factory.  REQUIRES: the bytewise comparator, and neither
// `paranoid_memory_checks` nor memtable purging.  Nothing on disk depends on it.
std::shared_ptr<rocksdb::MemTableRepFactory> NewTreeMemtableFactory();

}  // namespace tikv::engine
