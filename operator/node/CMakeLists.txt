file(GLOB definitions CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/charts/tikv-operator/files/crds/*.yaml)
set(embedded ${CMAKE_CURRENT_BINARY_DIR}/definitions.cc)
add_custom_command(OUTPUT ${embedded}
  COMMAND ${CMAKE_COMMAND} -DOUT=${embedded} "-DFILES=${definitions}"
          -P ${CMAKE_CURRENT_SOURCE_DIR}/embed.cmake
  DEPENDS ${definitions} embed.cmake VERBATIM)

# Apart, because mysql.h defines many macros.
tikv_library(NAME operator_node_sql COLD SOURCES sql_client.cc DEPS operator_spec)
target_link_libraries(operator_node_sql PRIVATE PkgConfig::libmariadb_PC)
tikv_library(NAME operator_node COLD
  SOURCES cache.cc certificates.cc check.cc cluster_metrics.cc clusters.cc connection.cc dependencies.cc job_logs.cc operator.cc options.cc ownership.cc pd_look.cc quota.cc root_password.cc tenant_secrets.cc x509.cc ${embedded}
  DEPS operator_kube operator_node_sql operator_pdapi operator_reconcile operator_spec lib_build_info lib_config lib_env_posix
       lib_http lib_http_rest lib_log lib_metrics OpenSSL::SSL)
tikv_binary(NAME tikv-operator COLD SOURCES main.cc DEPS operator_node)

tikv_test(NAME operator_node_test SLOW "*SurvivesItsDeathAtAnyWrite:*ADeadMachinesStoreIsReplaced:*StaleCachesDoNoHarm:*NothingIsWrittenWhile*"
  SOURCES certificates_test.cc clusters_test.cc command_test.cc dependencies_test.cc pd_look_test.cc root_password_test.cc tenants_test.cc testing/world.cc ../reconcile/testing/fake_pd.cc
  DEPS operator_node operator_kube_testing lib_sim)
