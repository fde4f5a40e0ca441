# The component `client`: the C library and the C++ driver, each with files for CMake and pkg-config.
#
#   find_package(Tikv REQUIRED)        target tikv::tikv     pkg-config tikv
#   find_package(TikvClient REQUIRED)  target tikv::client   pkg-config tikv-client
include(GNUInstallDirs)
include(CMakePackageConfigHelpers)
set(CMAKE_INSTALL_DEFAULT_COMPONENT_NAME client)
set(headers ${CMAKE_INSTALL_INCLUDEDIR}/tikv-client)  # Its folders are those of this tree.
set(packages ${CMAKE_INSTALL_LIBDIR}/cmake)

install(TARGETS libtikv EXPORT TikvConfig INCLUDES DESTINATION ${CMAKE_INSTALL_INCLUDEDIR})
install(FILES ../c/tikv.h TYPE INCLUDE)
install(EXPORT TikvConfig NAMESPACE tikv:: DESTINATION ${packages}/Tikv)

# In the order in which they are linked.
set(archives client lib_pdchannel lib_rpc_client lib_rpc_core lib_tls lib_encryption_crypto lib_env_posix lib_env
             protocol proto lib_base)
target_include_directories(client INTERFACE $<INSTALL_INTERFACE:${headers}>)
target_compile_features(client INTERFACE cxx_std_20)
target_compile_options(client INTERFACE $<INSTALL_INTERFACE:-Wno-cpp>)  # For Abseil, as in cmake/Toolchain.cmake.
install(TARGETS ${archives} EXPORT TikvClient ARCHIVE DESTINATION ${CMAKE_INSTALL_LIBDIR}/tikv-client)
install(FILES ../errors.h ../raw_client.h ../txn_client.h ../watcher.h DESTINATION ${headers}/client)
install(FILES ${CMAKE_SOURCE_DIR}/lib/base/callback.h DESTINATION ${headers}/lib/base)
install(EXPORT TikvClient NAMESPACE tikv:: DESTINATION ${packages}/TikvClient)
install(FILES TikvClientConfig.cmake DESTINATION ${packages}/TikvClient)

foreach(package IN ITEMS Tikv TikvClient)
  write_basic_package_version_file(${package}ConfigVersion.cmake COMPATIBILITY AnyNewerVersion)
  install(FILES ${CMAKE_CURRENT_BINARY_DIR}/${package}ConfigVersion.cmake DESTINATION ${packages}/${package})
endforeach()

list(JOIN archives " -l" archive_flags)
file(RELATIVE_PATH include_from_lib ${CMAKE_INSTALL_FULL_LIBDIR} ${CMAKE_INSTALL_FULL_INCLUDEDIR})
foreach(file IN ITEMS tikv.pc tikv-client.pc)
  configure_file(${file}.in ${file} @ONLY)
  install(FILES ${CMAKE_CURRENT_BINARY_DIR}/${file} DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig)
endforeach()
