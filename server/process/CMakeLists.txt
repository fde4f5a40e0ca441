tikv_library(NAME server_process
  SOURCES cpu_profiler.cc heap_profile.cc memory_keeper.cc own_memory.cc start_memory.cc
  DEPS server_port lib_env)

# Less memory and heap profiles; sanitizers bring their own allocator.
find_library(TCMALLOC tcmalloc)
if(TCMALLOC AND NOT TIKV_SANITIZE)
  set_source_files_properties(heap_profile.cc PROPERTIES COMPILE_DEFINITIONS TIKV_TCMALLOC)
  target_link_libraries(server_process PUBLIC ${TCMALLOC})
endif()

tikv_test(NAME server_process_test UNSANITIZED "LargePages.WhatIsGivenBackStaysAway:Heap.GivesBack*"
  UNEMULATED "LargePages.WhatIsGivenBackStaysAway"  # QEMU ignores the advice on huge pages.
  SOURCES cpu_profiler_test.cc heap_profile_test.cc own_memory_test.cc
  DEPS server_process lib_env_posix)
