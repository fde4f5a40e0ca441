# `cmake --install`: the driver as a CMake package of its own.
#
#   find_package(TikvClient REQUIRED)
#   target_link_libraries(hello tikv::client)
include(GNUInstallDirs)
set(headers ${CMAKE_INSTALL_INCLUDEDIR}/tikv-client)  # Its folders are those of this tree.
set(package ${CMAKE_INSTALL_LIBDIR}/cmake/TikvClient)

target_include_directories(client INTERFACE $<INSTALL_INTERFACE:${headers}>)
target_compile_features(client INTERFACE cxx_std_20)

install(TARGETS client lib_pdchannel lib_rpc lib_tls lib_encryption_crypto lib_env_posix lib_env lib_base proto protocol
        EXPORT TikvClient ARCHIVE DESTINATION ${CMAKE_INSTALL_LIBDIR}/tikv-client)
install(FILES ${CMAKE_SOURCE_DIR}/client/raw_client.h ${CMAKE_SOURCE_DIR}/client/txn_client.h
              ${CMAKE_SOURCE_DIR}/client/watcher.h
        DESTINATION ${headers}/client)
install(FILES ${CMAKE_SOURCE_DIR}/lib/base/callback.h DESTINATION ${headers}/lib/base)
install(EXPORT TikvClient NAMESPACE tikv:: DESTINATION ${package})
install(FILES TikvClientConfig.cmake DESTINATION ${package})
