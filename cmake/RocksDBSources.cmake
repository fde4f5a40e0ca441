# Included into RocksDB's own build by RocksDB.cmake, to shorten it: leaves out the tools and the optional
# layers.  Without TIKV_OPTIMIZE_ALL, it does not optimise what the store links but runs rarely or never.

# Our only change to RocksDB's code.  It has no options for compressing blobs, and makes a new zstd context of
# level 3 for each.  One context of level 1 gives the same sizes in a third to two thirds of the time.
function(tikv_speed_up_blob_compression source copy)
  file(READ ${source} original)
  string(REGEX REPLACE "CompressionContext context[^;]*;"
    "thread_local CompressionContext context(kZSTD, [] { CompressionOptions o; o.level = 1; return o; }());"
    changed "${original}")
  if(changed STREQUAL original)
    message(FATAL_ERROR "${source} makes no compression context: see whether RocksDB now has an option for it")
  endif()
  file(CONFIGURE OUTPUT ${copy} CONTENT "${changed}" @ONLY)
endfunction()

function(tikv_trim_rocksdb)
  set(unused
    tools/ test_util/testutil test_util/transaction db/c.cc db/repair db/experimental
    table/sst_file_dumper table/adaptive
    "utilities/(agg_merge|backup|blob_db|cache_dump|checkpoint|debug|env_mirror|fault_injection)"
    "utilities/(leveldb|memory|option_change|persistent_cache|simulator_cache)"
    "utilities/transactions/(lock|optimistic|pessimistic|snapshot|transaction_|write_)")
  set(rare
    utilities/ trace_replay/trace_ table/cuckoo/ table/plain/
    "options/(cf_|db_|configurable|customizable|options_)"
    "cache/(clock|compressed_secondary|secondary|tiered|charged)"
    "memtable/(hash_|vectorrep|wbwi)"
    "db/db_impl/(compacted|db_impl_follower|db_impl_readonly|db_impl_secondary)"
    "db/(forward_iterator|import_column|db_info_dumper|db_filesnapshot|transaction_log|wal_manager)"
    "db/compaction/compaction_(picker_fifo|picker_universal|service)"
    "env/(env_chroot|env_encryption|file_system_tracer|fs_on_demand|fs_remap|mock_env)")

  get_target_property(sources rocksdb SOURCES)
  foreach(pattern IN LISTS unused)
    list(FILTER sources EXCLUDE REGEX "^${pattern}")
  endforeach()
  set(hot ${sources})
  foreach(pattern IN LISTS rare)
    list(FILTER hot EXCLUDE REGEX "^${pattern}")
  endforeach()
  list(REMOVE_ITEM sources ${hot})
  tikv_speed_up_blob_compression(db/blob/blob_file_builder.cc ${CMAKE_BINARY_DIR}/blob_file_builder.cc)
  list(TRANSFORM hot REPLACE "^db/blob/(blob_file_builder.cc)" "${CMAKE_BINARY_DIR}/\\1")
  # The core needs one file of the transaction layer, which refers to a method that only a TransactionDB reaches.
  list(APPEND hot utilities/transactions/snapshot_checker.cc)
  file(CONFIGURE OUTPUT no_transactions.cc CONTENT [[
#include "utilities/transactions/write_prepared_txn_db.h"
bool rocksdb::WritePreparedTxnDB::GetCommitEntry(uint64_t, CommitEntry64b*, CommitEntry*) const { abort(); }
]])
  list(APPEND sources ${CMAKE_BINARY_DIR}/no_transactions.cc)

  # What a scan runs for every key is a small unit of its own, in which the compiler inlines more.
  set(per_key db/arena_wrapped_db_iter.cc db/db_iter.cc table/merging_iterator.cc util/comparator.cc
              table/block_based/block.cc table/block_based/block_based_table_iterator.cc)
  list(REMOVE_ITEM hot ${per_key})
  add_library(rocksdb_per_key OBJECT ${per_key})
  target_link_libraries(rocksdb_per_key PRIVATE ${THIRDPARTY_LIBS})
  target_compile_options(rocksdb_per_key PRIVATE -O3 --param=inline-unit-growth=200)

  # An object library's files come first in the archive, so the linker keeps its optimised copies of inline
  # functions.
  add_library(rocksdb_hot OBJECT ${hot})
  target_link_libraries(rocksdb_hot PRIVATE ${THIRDPARTY_LIBS})
  set_target_properties(rocksdb PROPERTIES SOURCES
    "$<TARGET_OBJECTS:rocksdb_per_key>;$<TARGET_OBJECTS:rocksdb_hot>;${sources}")
  if(NOT TIKV_OPTIMIZE_ALL)
    target_compile_options(rocksdb PRIVATE -O0)
  endif()
endfunction()
cmake_language(DEFER CALL tikv_trim_rocksdb)
