# tikv_rocksdb: RocksDB 9.10, compiled from source into the user's cache.  Every preset links this one library,
# so sanitizers test the version that ships; only `optimized` and `tsan` compile their own.
#
# Debian 12's RocksDB 7.8 cannot be used: after a cache miss or a read error it returns empty values and
# incomplete scans with an OK status (lib/engine/rocks/README.md).  Debian's binaries also keep assertions,
# which take a third of a put's CPU and abort the process on a full disk.
set(version 9.10.0)
set(sha256 fdccab16133c9d927a183c2648bcea8d956fb41eb1df2aacaa73eb0b95e43724)
set(upstream https://github.com/facebook/rocksdb/archive/refs/tags/v${version}.tar.gz)
set(cache ${TIKV_CACHE_DIR}/rocksdb)
set(source ${cache}/rocksdb-${version})
if(TIKV_ROCKSDB_PACKAGE)
  message(WARNING "TIKV_ROCKSDB_PACKAGE has no effect: Debian 12's RocksDB returns wrong results")
  unset(TIKV_ROCKSDB_PACKAGE CACHE)
endif()

include(${CMAKE_CURRENT_LIST_DIR}/RocksDBDownload.cmake)

set(settings
  -DCMAKE_BUILD_TYPE=Release
  -DCMAKE_UNITY_BUILD=ON -DCMAKE_UNITY_BUILD_BATCH_SIZE=40  # reads the same headers less often
  -DUSE_RTTI=ON -DPORTABLE=ON -DFAIL_ON_WARNINGS=OFF -DROCKSDB_BUILD_SHARED=OFF -DCCACHE_FOUND=OFF
  -DWITH_SNAPPY=ON -DWITH_LZ4=ON -DWITH_ZSTD=ON -DWITH_ZLIB=ON -DWITH_BZ2=ON -DWITH_GFLAGS=OFF -DWITH_LIBURING=OFF
  -DWITH_TESTS=OFF -DWITH_ALL_TESTS=OFF -DWITH_BENCHMARK_TOOLS=OFF -DWITH_CORE_TOOLS=OFF -DWITH_TOOLS=OFF
  -DWITH_TRACE_TOOLS=OFF)
if(CMAKE_CROSSCOMPILING)
  list(APPEND settings -DCMAKE_SYSTEM_NAME=Linux -DCMAKE_SYSTEM_PROCESSOR=${CMAKE_SYSTEM_PROCESSOR}
    -DCMAKE_SYSROOT=${CMAKE_SYSROOT})
endif()
# Some of its headers use fixed-width integers without including their definitions.
set(flags "-DNDEBUG -w -fsigned-char -include stdint.h ${TIKV_GCC_HEAP_FLAG}")
if(TIKV_SANITIZE STREQUAL "thread")
  # RocksDB's threads call our filters, listeners, file system and memtable, so TSan must see how they synchronise.
  string(APPEND flags " -O1 -fsanitize=thread")
else()
  string(APPEND flags " -O2 ${TIKV_HARDENING_FLAGS}")
endif()
if(CMAKE_SYSTEM_PROCESSOR MATCHES "^(x86_64|AMD64)$")
  string(APPEND flags " -msse4.2 -mpclmul")  # Hardware CRC32C.  RocksDB finds arm64's by itself.
  if(TIKV_PGO)
    add_compile_options(-msse4.2 -mpclmul)  # Or RocksDB's functions could not be inlined into ours.
  endif()
endif()

# The library is kept under a hash of everything that it is made from.
execute_process(COMMAND ${TIKV_GXX} -dumpfullversion OUTPUT_VARIABLE compiler)
file(SHA256 ${CMAKE_CURRENT_LIST_DIR}/RocksDBSources.cmake selection)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${CMAKE_CURRENT_LIST_DIR}/RocksDBSources.cmake)
string(SHA256 key "${sha256};${selection};${settings};${flags};${compiler};${CMAKE_SYSTEM_PROCESSOR}")
string(SUBSTRING ${key} 0 16 key)
set(library ${cache}/${key}/librocksdb.a)
list(APPEND settings -DCMAKE_CXX_COMPILER=${TIKV_GXX} -DCMAKE_C_COMPILER=${CMAKE_C_COMPILER})  # Their paths do not matter.
if(TIKV_PGO)
  # Both stages build in one folder, where the profile lies beside the objects.
  set(library ${CMAKE_BINARY_DIR}/rocksdb-${key}/librocksdb.a)
  list(JOIN TIKV_PGO_FLAGS " " pgo_flags)
  string(APPEND flags " ${pgo_flags}")
  list(APPEND settings -DCMAKE_AR=${CMAKE_AR} -DCMAKE_RANLIB=${CMAKE_RANLIB} -DTIKV_OPTIMIZE_ALL=ON)
  list(APPEND settings -DCMAKE_CXX_STANDARD=${CMAKE_CXX_STANDARD})  # The link compares the standard library's types.
endif()
add_library(tikv_rocksdb INTERFACE)
target_include_directories(tikv_rocksdb SYSTEM INTERFACE ${source}/include ${source})
target_link_libraries(tikv_rocksdb INTERFACE ${library} snappy lz4 zstd bz2 ZLIB::ZLIB)
if(EXISTS ${library} AND NOT TIKV_PGO)
  return()
endif()

include(ExternalProject)
string(MD5 builder ${CMAKE_BINARY_DIR})
ExternalProject_Add(rocksdb
  PREFIX ${CMAKE_BINARY_DIR}/rocksdb-${key}
  SOURCE_DIR ${source}
  # Neither the day nor the folder of the build is to be found in the programs.
  CONFIGURE_COMMAND ${CMAKE_COMMAND} -E env SOURCE_DATE_EPOCH=0 ${CMAKE_COMMAND} -G Ninja -S <SOURCE_DIR> -B <BINARY_DIR>
    -DCMAKE_PROJECT_INCLUDE=${CMAKE_CURRENT_LIST_DIR}/RocksDBSources.cmake
    ${settings} "-DCMAKE_CXX_FLAGS_RELEASE=${flags} -ffile-prefix-map=${source}=rocksdb -ffile-prefix-map=<BINARY_DIR>=rocksdb"
  BUILD_COMMAND ${CMAKE_COMMAND} -E env "NINJA_STATUS=[RocksDB %f/%t] "
    ${CMAKE_COMMAND} --build <BINARY_DIR> --target rocksdb
  # Renamed into place, so that another checkout never links half a library.
  INSTALL_COMMAND install -D -m 644 <BINARY_DIR>/librocksdb.a ${library}.${builder}
  COMMAND ${CMAKE_COMMAND} -E rename ${library}.${builder} ${library}
  BUILD_BYPRODUCTS ${library}
  USES_TERMINAL_BUILD ON
  LOG_CONFIGURE ON LOG_OUTPUT_ON_FAILURE ON)
add_dependencies(tikv_rocksdb rocksdb)
