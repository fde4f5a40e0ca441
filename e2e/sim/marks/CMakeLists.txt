# The product's libraries that have marks (lib/base/probe.h) or mutants (../mutants), compiled once more from
# patched copies.  A program that takes these gets them instead of the libraries themselves: a linker opens an
# archive only for what is still missing.  e2e/tidy tells when one is not listed.
set(marked
  backup client lib_raft lib_raftlog pd_cluster pd_core pd_gc pd_meta pd_schedule pd_tso protocol
  server_raftstore_apply server_raftstore_peer server_raftstore_pipeline server_raftstore_router
  server_raftstore_shard server_raftstore_store server_resolved_ts server_cdc
  server_storage_locks server_storage_mvcc server_storage_raw server_storage_scheduler server_storage_txn)

set(patch ${CMAKE_SOURCE_DIR}/e2e/sim/mutants/patch.py)
file(GLOB mutants CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/e2e/sim/mutants/*.mutants)

function(tikv_marked_copy library)
  get_target_property(sources ${library} SOURCES)
  get_target_property(folder ${library} SOURCE_DIR)
  file(RELATIVE_PATH folder ${CMAKE_SOURCE_DIR} ${folder})
  list(TRANSFORM sources PREPEND ${folder}/)
  list(TRANSFORM sources PREPEND ${CMAKE_SOURCE_DIR}/ OUTPUT_VARIABLE originals)
  list(TRANSFORM sources PREPEND ${CMAKE_CURRENT_BINARY_DIR}/ OUTPUT_VARIABLE copies)
  add_custom_command(OUTPUT ${copies}
    COMMAND python3 ${patch} ${CMAKE_SOURCE_DIR} ${CMAKE_CURRENT_BINARY_DIR} ${sources}
    DEPENDS ${patch} ${mutants} ${originals}
    COMMENT "Adding mutants to ${library}" VERBATIM)
  add_library(${library}_marked OBJECT ${copies})
  target_compile_definitions(${library}_marked PRIVATE TIKV_SIM)
  # A mutant wraps an expression in a lambda, where clang no longer sees the lock.  The originals are checked.
  target_compile_options(${library}_marked PRIVATE $<$<CXX_COMPILER_ID:Clang>:-Wno-thread-safety>)
  target_link_libraries(${library}_marked PUBLIC ${library} lib_sim proto)
  tikv_optimize(${library}_marked proto TRUE)
endfunction()

tikv_marked_copy(operator_reconcile)  # For operator-mutants.

add_library(e2e_sim_marks INTERFACE)
# First, or a template of the standard library that RocksDB needs could be taken from such an archive.
target_link_options(e2e_sim_marks INTERFACE -lstdc++)
foreach(library IN LISTS marked)
  tikv_marked_copy(${library})
  target_sources(e2e_sim_marks INTERFACE $<TARGET_OBJECTS:${library}_marked>)
  target_link_libraries(e2e_sim_marks INTERFACE ${library}_marked)
endforeach()
