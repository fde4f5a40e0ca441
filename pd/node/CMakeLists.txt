# Apart, for the fuzz target that needs nothing else.
tikv_library(NAME pd_node_config COLD PCH proto
  SOURCES config.cc
  DEPS pd_core lib_config lib_log proto)
# Apart, for the simulation: no thread, socket or clock.
tikv_library(NAME pd_node_member PCH proto
  SOURCES health.cc join.cc member.cc metrics.cc
  DEPS pd_node_config pd_cluster pd_gc pd_meta pd_tso pd_port pd_service_etcd pd_service_tso
       pd_service_grpc pd_service_guard lib_config lib_http lib_metrics lib_rpc proto)
tikv_library(NAME pd_node PCH proto
  SOURCES engines.cc force_guard.cc node.cc options.cc reference.cc tombstone_reclaimer.cc upkeep.cc
  DEPS pd_node_member pd_dashboard pd_service_http lib_build_info lib_diagnostics lib_engine_rocks lib_env_posix lib_http lib_log lib_metrics
       lib_rpc lib_rpc_metrics proto)
tikv_binary(NAME pd-server SOURCES main.cc DEPS pd_node)

tikv_test(NAME pd_node_test PCH proto
  SOURCES config_test.cc tombstone_reclaimer_test.cc
  DEPS pd_node)
