tikv_library(NAME client_backup COLD PCH proto
  SOURCES backup_commands.cc backup_writer.cc catalog.cc catalog_store.cc checksum.cc cluster_link.cc collector.cc create.cc
          details.cc file_loader.cc history.cc manifest.cc migrate.cc progress.cc prune.cc regions.cc repository.cc restore.cc
          restore_claim.cc restore_commands.cc restore_plan.cc restorer.cc settings.cc source_checks.cc workspace.cc
  DEPS client_ctl lib_build_info lib_objstore)
tikv_test(NAME client_backup_test PCH proto
  SOURCES catalog_test.cc checksum_test.cc restore_plan_test.cc
  DEPS client_backup)
