tikv_library(NAME pd_service_http COLD PCH proto
  SOURCES admin.cc api.cc config.cc gc.cc keyspaces.cc labels.cc maintenance.cc members.cc metrics.cc operators.cc probes.cc
    region_actions.cc regions.cc register.cc resource_manager.cc rules.cc schedulers.cc statistics.cc stores.cc
    access.cc backup.cc format.cc hotspot.cc key_kinds.cc locks.cc ok_to_stop.cc recovery.cc rule_changes.cc
  DEPS pd_cluster pd_gc pd_resource pd_tso lib_access lib_config lib_http lib_metrics lib_rpc re2)
tikv_test(NAME pd_service_http_test PCH proto
  SOURCES api_test.cc
  DEPS pd_service_http lib_sim)
