tikv_library(NAME client_backup COLD PCH proto
  SOURCES backup_commands.cc backup_writer.cc catalog.cc catalog_store.cc checksum.cc cluster_link.cc collector.cc create.cc
          details.cc file_loader.cc history.cc manifest.cc migrate.cc progress.cc prune.cc regions.cc repository.cc restore.cc
          restore_claim.cc restore_commands.cc restore_plan.cc restorer.cc settings.cc source_checks.cc workspace.cc
          follow.cc log_commands.cc log_index.cc log_lineage.cc log_piece.cc log_reader.cc log_store.cc log_upkeep.cc
          piece_builder.cc row_loader.cc standby.cc standby_applier.cc
          access_plan.cc access_restorer.cc keyspaces.cc purge.cc recorded_settings.cc
  DEPS client_ctl lib_build_info lib_objstore)
target_link_libraries(client_backup PRIVATE LibLZMA::LibLZMA zstd)
tikv_test(NAME client_backup_test PCH proto
  SOURCES catalog_test.cc checksum_test.cc log_index_test.cc log_piece_test.cc log_store_test.cc restore_plan_test.cc
          access_plan_test.cc keyspaces_test.cc
  DEPS client_backup)
