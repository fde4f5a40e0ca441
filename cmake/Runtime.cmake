# The programs need a newer libstdc++ than Debian has, so they bring the compiler's.  They look for it in
# ../lib/tikv-cpp, both in the build folder and where they are installed.  Linking it statically is not safe:
# Debian's C++ libraries would load a second copy, and the two would share streams and locales.
set(TIKV_RUNTIME_DIR lib/tikv-cpp)
set(TIKV_RUNTIME ${CMAKE_BINARY_DIR}/${TIKV_RUNTIME_DIR}/libstdc++.so.6)
add_link_options("$<$<STREQUAL:$<TARGET_PROPERTY:TYPE>,EXECUTABLE>:LINKER:--enable-new-dtags,-rpath,$ORIGIN/../${TIKV_RUNTIME_DIR}>")

execute_process(COMMAND ${TIKV_GXX} -print-file-name=libstdc++.so
  OUTPUT_VARIABLE original OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
file(REAL_PATH ${original} original)
file(MAKE_DIRECTORY ${CMAKE_BINARY_DIR}/${TIKV_RUNTIME_DIR})
# Renamed into place, because servers from this folder may be running.
execute_process(COMMAND ${CMAKE_STRIP} --strip-debug -o ${TIKV_RUNTIME}.new ${original} COMMAND_ERROR_IS_FATAL ANY)
file(RENAME ${TIKV_RUNTIME}.new ${TIKV_RUNTIME})
