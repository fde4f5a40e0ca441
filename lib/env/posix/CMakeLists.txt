tikv_library(NAME lib_env_posix
  SOURCES clock.cc file_system.cc machine.cc program.cc rewrite_file.cc room.cc shared_folder.cc
          strand_group.cc thread_executor.cc thread_pool.cc threads.cc
  DEPS lib_env Threads::Threads)
tikv_test(NAME lib_env_posix_test
  SOURCES file_system_test.cc machine_test.cc room_test.cc strand_group_test.cc thread_executor_test.cc ../random_test.cc
  DEPS lib_env_posix)
