# tikv_rocksdb: the RocksDB that we link.
#
# Debian compiles its package with assertions and with the hooks of RocksDB's own tests.  They are a third
# of the CPU that a put takes there (`libs-bench`), and one of them ends the process when it opens on a full
# disk.  So the release build compiles the package's source as its makers mean it to run: three minutes on
# two cores, once.  Other builds take the package: tests under sanitizers may well have assertions.
find_package(RocksDB CONFIG REQUIRED)
add_library(tikv_rocksdb INTERFACE)

set(version 7.8.3)  # of the headers too
if(CMAKE_BUILD_TYPE STREQUAL "Release" AND RocksDB_VERSION VERSION_EQUAL version)
  option(TIKV_ROCKSDB_PACKAGE "Link the RocksDB of Debian's package, which is slower, instead of compiling it" OFF)
else()
  set(TIKV_ROCKSDB_PACKAGE ON)
endif()
if(TIKV_ROCKSDB_PACKAGE)
  target_link_libraries(tikv_rocksdb INTERFACE RocksDB::rocksdb-shared)
  return()
endif()

set(sha256 b85408a374770897332bf15e51620a5f35720dd416a4749e3899057f9cfaf84d)
set(settings
  -DCMAKE_BUILD_TYPE=Release -DCMAKE_CXX_COMPILER=${CMAKE_CXX_COMPILER}
  -DCMAKE_UNITY_BUILD=ON -DCMAKE_UNITY_BUILD_BATCH_SIZE=20  # reads the same headers less often
  -DUSE_RTTI=ON -DPORTABLE=ON -DFAIL_ON_WARNINGS=OFF -DROCKSDB_BUILD_SHARED=OFF
  -DWITH_SNAPPY=ON -DWITH_LZ4=ON -DWITH_ZSTD=ON -DWITH_ZLIB=ON -DWITH_BZ2=ON -DWITH_GFLAGS=OFF -DWITH_LIBURING=OFF
  -DWITH_TESTS=OFF -DWITH_ALL_TESTS=OFF -DWITH_BENCHMARK_TOOLS=OFF -DWITH_CORE_TOOLS=OFF -DWITH_TOOLS=OFF
  -DWITH_TRACE_TOOLS=OFF)
if(CMAKE_SYSTEM_PROCESSOR MATCHES "^(x86_64|AMD64)$")
  list(APPEND settings -DFORCE_SSE42=ON)  # Hardware CRC32C.  RocksDB finds arm64's by itself.
endif()
set(flags "-O2 -DNDEBUG -w")

# The library is kept in the user's cache under a hash of all that it is made from.
string(SHA256 key "${sha256};${settings};${flags};${CMAKE_CXX_COMPILER_VERSION};${CMAKE_SYSTEM_PROCESSOR}")
string(SUBSTRING ${key} 0 16 key)
set(library ${TIKV_CACHE_DIR}/rocksdb/${key}/librocksdb.a)
target_link_libraries(tikv_rocksdb INTERFACE ${library} snappy lz4 zstd bz2 ZLIB::ZLIB)
if(EXISTS ${library})
  return()
endif()

include(ExternalProject)
execute_process(COMMAND apt-get indextargets --format "$(REPO_URI)" "Created-By: Packages" "Codename: bookworm"
                OUTPUT_VARIABLE mirrors ERROR_QUIET)
string(REGEX MATCH "^http[^\n]*" mirror "${mirrors}")  # what apt reaches, we reach
set(file pool/main/r/rocksdb/rocksdb_${version}.orig.tar.gz)
set(urls http://deb.debian.org/debian/${file})
if(mirror)
  list(PREPEND urls ${mirror}${file})
endif()

cmake_host_system_information(RESULT cores QUERY NUMBER_OF_LOGICAL_CORES)
set(folder ${CMAKE_BINARY_DIR}/rocksdb)
string(MD5 builder ${CMAKE_BINARY_DIR})
ExternalProject_Add(rocksdb
  URL ${urls}
  URL_HASH SHA256=${sha256}
  DOWNLOAD_DIR ${TIKV_CACHE_DIR}/rocksdb
  DOWNLOAD_EXTRACT_TIMESTAMP ON
  PREFIX ${folder}
  SOURCE_DIR ${folder}/source
  BINARY_DIR ${folder}/build
  # Neither the day nor the folder of the build is to be found in the programs.
  CONFIGURE_COMMAND ${CMAKE_COMMAND} -E env SOURCE_DATE_EPOCH=0 ${CMAKE_COMMAND} -G Ninja -S <SOURCE_DIR> -B <BINARY_DIR>
    ${settings} "-DCMAKE_CXX_FLAGS_RELEASE=${flags} -ffile-prefix-map=${folder}=rocksdb"
  BUILD_COMMAND ${CMAKE_COMMAND} -E env "NINJA_STATUS=[RocksDB %f/%t] "
    ${CMAKE_COMMAND} --build <BINARY_DIR> --target rocksdb --parallel ${cores}
  # Renamed into place, so that another checkout never links half a library.
  INSTALL_COMMAND install -D -m 644 <BINARY_DIR>/librocksdb.a ${library}.${builder}
  COMMAND ${CMAKE_COMMAND} -E rename ${library}.${builder} ${library}
  BUILD_BYPRODUCTS ${library}
  USES_TERMINAL_BUILD ON
  LOG_CONFIGURE ON LOG_OUTPUT_ON_FAILURE ON)
add_dependencies(tikv_rocksdb rocksdb)
