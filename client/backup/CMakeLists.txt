tikv_library(NAME client_backup COLD PCH proto
  SOURCES catalog.cc cluster_link.cc collector.cc commands.cc create.cc file_loader.cc manifest.cc migrate.cc progress.cc
          repository.cc restore.cc
  DEPS client_ctl lib_build_info lib_objstore)
tikv_test(NAME client_backup_test PCH proto
  SOURCES catalog_test.cc
  DEPS client_backup)
