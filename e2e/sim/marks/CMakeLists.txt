# The product's libraries that have marks for the simulator (lib/base/probe.h), compiled once more and
# with them.  A program that takes these gets them instead of the libraries themselves: a linker opens an
# archive only for what is still missing.  e2e/tidy tells when one is not listed.
set(marked
  client lib_raft lib_raftlog pd_cluster pd_meta pd_tso
  server_raftstore_apply server_raftstore_peer server_raftstore_router server_raftstore_store)

add_library(e2e_sim_marks INTERFACE)
foreach(library IN LISTS marked)
  get_target_property(sources ${library} SOURCES)
  get_target_property(folder ${library} SOURCE_DIR)
  list(TRANSFORM sources PREPEND ${folder}/)
  add_library(${library}_marked OBJECT ${sources})
  target_compile_definitions(${library}_marked PRIVATE TIKV_SIM)
  target_link_libraries(${library}_marked PUBLIC ${library} lib_sim proto)
  tikv_pch(${library}_marked proto)
  target_sources(e2e_sim_marks INTERFACE $<TARGET_OBJECTS:${library}_marked>)
  target_link_libraries(e2e_sim_marks INTERFACE ${library}_marked)
endforeach()
