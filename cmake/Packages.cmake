# The component `programs`: the servers, tikv-ctl, kubectl-tikv, systemd units and shell completion.
# `make install` installs it along with the component `client` (client/package); `make package` makes a .deb and a
# tarball of both, with the licenses of their libraries.
include(GNUInstallDirs)
set(programs tikv-server pd-server tikv-ctl)
install(TARGETS ${programs} COMPONENT programs)
install(FILES ${TIKV_RUNTIME} DESTINATION ${TIKV_RUNTIME_DIR} COMPONENT programs)
if(TIKV_OPERATOR)
  install(TARGETS kubectl-tikv COMPONENT programs OPTIONAL)
endif()
install(FILES CHANGELOG.md LICENSE NOTICE DESTINATION ${CMAKE_INSTALL_DATADIR}/doc/tikv-cpp COMPONENT programs)
install(CODE "execute_process(COMMAND [[${CMAKE_SOURCE_DIR}/deploy/licenses]] programs
  \"\$ENV{DESTDIR}\${CMAKE_INSTALL_PREFIX}/${CMAKE_INSTALL_DATADIR}/doc/tikv-cpp\" COMMAND_ERROR_IS_FATAL ANY)"
  COMPONENT licenses EXCLUDE_FROM_ALL)

foreach(program IN LISTS programs)
  install(FILES deploy/completion/tikv.sh RENAME ${program}
          DESTINATION ${CMAKE_INSTALL_DATADIR}/bash-completion/completions COMPONENT programs)
endforeach()

# Without a folder, systemd looks for a program in both /usr/local/bin and /usr/bin.
foreach(unit IN ITEMS pd-server.service tikv-server.service)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS deploy/systemd/${unit})
  file(READ deploy/systemd/${unit} text)
  string(REPLACE "=/usr/local/bin/" "=" text "${text}")
  file(WRITE ${CMAKE_BINARY_DIR}/systemd/${unit} "${text}")
  install(FILES ${CMAKE_BINARY_DIR}/systemd/${unit} DESTINATION lib/systemd/system COMPONENT programs)
endforeach()

set(CPACK_GENERATOR DEB TGZ)
set(CPACK_PACKAGE_NAME tikv-cpp)
cmake_host_system_information(RESULT system QUERY DISTRIB_ID DISTRIB_VERSION_ID)
list(JOIN system "" system)
set(CPACK_PACKAGE_FILE_NAME tikv-cpp-${PROJECT_VERSION}-${system}-${CMAKE_SYSTEM_PROCESSOR})
set(CPACK_PACKAGE_DESCRIPTION_SUMMARY "Distributed transactional key-value store that speaks the TiKV protocol")
set(CPACK_PACKAGE_DESCRIPTION "The store (tikv-server), the placement driver (pd-server), tikv-ctl, kubectl-tikv,
the C library and the C++ driver.")
set(CPACK_PACKAGE_CONTACT "The tikv-cpp maintainers")
set(CPACK_PACKAGE_DIRECTORY ${CMAKE_BINARY_DIR}/packages)
set(libraries ${CMAKE_BINARY_DIR})
if(TIKV_PGO)  # Its own cannot be installed.
  set(libraries ${CMAKE_SOURCE_DIR}/build/client)
endif()
set(CPACK_INSTALL_CMAKE_PROJECTS "${CMAKE_BINARY_DIR};${PROJECT_NAME};programs;/" "${libraries};${PROJECT_NAME};client;/"
    "${CMAKE_BINARY_DIR};${PROJECT_NAME};licenses;/")
set(CPACK_STRIP_FILES OFF)  # Profiles and crash reports name functions.
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_DEBIAN_PACKAGE_SECTION database)
set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS ON)
set(CPACK_DEBIAN_PACKAGE_DEPENDS "ca-certificates, tzdata")  # For S3 over HTTPS, and the time zones of SQL requests.
set(CPACK_DEBIAN_PACKAGE_SUGGESTS "libabsl-dev, libfmt-dev, libnghttp2-dev, libprotobuf-dev, libssl-dev")  # For C++.
set(CPACK_DEBIAN_PACKAGE_GENERATE_SHLIBS ON)  # Which also runs ldconfig.
include(CPack)
