tikv_library(NAME backup COLD PCH proto
  SOURCES port/progress.cc repository/catalog.cc repository/catalog_choice.cc repository/catalog_store.cc
          repository/checksum.cc repository/deletion.cc repository/details.cc repository/handshake.cc repository/log_index.cc
          repository/log_piece.cc repository/log_reader.cc repository/log_store.cc repository/manifest.cc
          repository/prune.cc repository/removal_notices.cc repository/repository.cc repository/succession.cc
          repository/write_once.cc
          cluster/cluster_link.cc cluster/collector.cc cluster/history.cc cluster/pd_items.cc cluster/regions.cc
          cluster/restore_claim.cc cluster/restore_state.cc cluster/source_checks.cc settings/access_plan.cc
          settings/access_restorer.cc settings/etcd_keys.cc settings/keyspaces.cc settings/recorded_settings.cc
          settings/settings.cc snapshot/backup_writer.cc snapshot/continuation.cc snapshot/create.cc
          restore/file_loader.cc restore/restore.cc restore/restore_plan.cc restore/restorer.cc
          restore/row_loader.cc restore/version_sender.cc log/chain_check.cc
          log/demotion.cc log/demotion_state.cc log/follow.cc log/forgotten_role.cc log/handover.cc
          log/log_lineage.cc log/log_upkeep.cc log/piece_builder.cc migration/migrate.cc migration/repair.cc
          standby/promotion.cc standby/standby.cc standby/standby_applier.cc standby/standby_run.cc standby/standby_step.cc standby/unlogged_data.cc
  DEPS client client_admin lib_build_info lib_config lib_objstore)
target_link_libraries(backup PRIVATE LibLZMA::LibLZMA zstd)
tikv_test(NAME backup_test PCH proto
  SOURCES repository/catalog_test.cc repository/checksum_test.cc repository/deletion_test.cc repository/log_index_test.cc
          repository/handshake_test.cc repository/log_piece_test.cc repository/log_store_test.cc repository/prune_test.cc
          repository/repository_test.cc repository/succession_test.cc
          cluster/restore_state_test.cc settings/access_plan_test.cc settings/keyspaces_test.cc
          restore/restore_plan_test.cc log/demotion_state_test.cc snapshot/continuation_test.cc
          standby/standby_step_test.cc
  DEPS backup lib_sim)
