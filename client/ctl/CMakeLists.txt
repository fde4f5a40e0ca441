tikv_library(NAME client_ctl COLD
  SOURCES bench_command.cc check_command.cc child.cc cluster_status.cc compact_command.cc latency.cc playground.cc data_format.cc trace_command.cc
          command_line.cc format_command.cc gc_command.cc recovery_command.cc region_command.cc store_command.cc inspect_command.cc txn_load.cc
          old_locks_command.cc watch_command.cc access_command.cc keyspace_command.cc
  DEPS client client_admin lib_base lib_config lib_http lib_rpc protocol)

tikv_library(NAME client_ctl_backup COLD PCH proto
  SOURCES backup/backup_commands.cc backup/log_commands.cc backup/purge.cc backup/remote_cluster.cc
          backup/restore_commands.cc backup/workspace.cc
  DEPS backup client_ctl)

tikv_library(NAME client_ctl_data COLD PCH proto
  SOURCES data/commands.cc data/key_store.cc data/streams.cc data/transfer.cc
  DEPS backup client_ctl client_rows)

tikv_binary(NAME tikv-ctl COLD
  SOURCES main/main.cc main/admin_arguments.cc main/backup_arguments.cc main/gc_arguments.cc main/inspect_arguments.cc
          main/data_arguments.cc main/tenant_arguments.cc main/watch_arguments.cc
  DEPS client_ctl_backup client_ctl_data)

tikv_test(NAME client_ctl_test
  SOURCES access_command_test.cc cluster_status_test.cc command_line_test.cc compact_command_test.cc latency_test.cc data_format_test.cc restart_backoff_test.cc trace_command_test.cc
  DEPS client_ctl)
