# Compiler, linker and sanitizer settings of the whole tree.
set(oldest_gcc 16)
if(CMAKE_CROSSCOMPILING)
  set(oldest_gcc 15)  # Not every mirror of conda-forge has a newer cross compiler.
endif()
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND CMAKE_CXX_COMPILER_VERSION VERSION_LESS oldest_gcc)
  message(FATAL_ERROR "The build needs g++ ${oldest_gcc}, and this is ${CMAKE_CXX_COMPILER_VERSION}; see docs/start/platforms.md")
endif()

# The g++ that compiles RocksDB, and whose standard library everything uses.
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  set(TIKV_GXX ${CMAKE_CXX_COMPILER})
else()
  set(TIKV_GXX g++)
  execute_process(COMMAND g++ -print-libgcc-file-name OUTPUT_VARIABLE libgcc COMMAND_ERROR_IS_FATAL ANY)
  cmake_path(GET libgcc PARENT_PATH gcc_folder)
  add_compile_options(--gcc-install-dir=${gcc_folder})  # By itself, clang takes the system's, which may be older.
  add_link_options(--gcc-install-dir=${gcc_folder})
endif()

set(CMAKE_C_STANDARD 23)
set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)

if(NOT CMAKE_BUILD_TYPE)
  set(CMAKE_BUILD_TYPE Release CACHE STRING "" FORCE)
endif()

set(TIKV_SANITIZE "" CACHE STRING "Sanitizers to build with, as given to -fsanitize=")
option(TIKV_FUZZ "Count edges and comparisons, so that libFuzzer's targets can be linked (clang)" OFF)
# Only CI sets this by default, since a user's compiler may have warnings that ours lacks.  Sanitizers cause false ones.
if(NOT TIKV_SANITIZE)
  option(CMAKE_COMPILE_WARNING_AS_ERROR "Fail on any warning" $ENV{TIKV_WERROR})
endif()
set(TIKV_PGO "" CACHE STRING "The stage of a fully optimised build: generate or use (see cmake/train)")

# Our sources are short, and most of what one costs is the headers that it reads and the templates that
# it instantiates.  So those of a target are compiled together, and what is local to a file must have
# a name that no other file of its target uses.  The preset `debug` compiles them one by one.
option(CMAKE_UNITY_BUILD "Compile the sources of a target together" ON)
set(CMAKE_UNITY_BUILD_BATCH_SIZE 0)

# What is slow to build and the same for every checkout is kept here.
if(DEFINED ENV{TIKV_CACHE_DIR})
  set(TIKV_CACHE_DIR $ENV{TIKV_CACHE_DIR})
elseif(DEFINED ENV{XDG_CACHE_HOME})
  set(TIKV_CACHE_DIR $ENV{XDG_CACHE_HOME}/tikv-cpp)
else()
  set(TIKV_CACHE_DIR $ENV{HOME}/.cache/tikv-cpp)
endif()

# Objects do not name the checkout's folder, so that ccache shares them between checkouts.
add_compile_options(-ffile-prefix-map=${CMAKE_SOURCE_DIR}/=)

# For all: gRPC's target brings it, and a precompiled header is only used where flags agree.
add_compile_options(-pthread)
add_link_options(-pthread)

# The driver is linked into shared libraries.  The flag is set for all targets because they share precompiled
# headers.  Link-time optimisation drops it for the programs that ship.
add_compile_options(-fPIC)

add_compile_options(-fsigned-char)  # arm64 then handles bytes as the tested x86-64 does.
if(CMAKE_SYSTEM_PROCESSOR STREQUAL "aarch64")
  add_compile_options(-ffp-contract=off)  # A fused multiply-add rounds otherwise, so stores would differ in SQL results.
endif()

# Debian's hardening flags, which RocksDB gets too.  Ubuntu's compiler has its own level of _FORTIFY_SOURCE.
set(TIKV_HARDENING_FLAGS "-fstack-protector-strong -fstack-clash-protection -U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=2")
add_link_options(-Wl,-z,relro -Wl,-z,now)

# With fewer garbage collections, g++ takes about a tenth less time.
set(TIKV_GCC_HEAP_FLAG --param=ggc-min-heapsize=524288)

# Release keeps CHECK; NDEBUG only removes assert() of the standard library and of dependencies.  Its stack traces
# name functions but not lines, which would add a tenth to the build.  Configure with CXXFLAGS=-g1 to get them.
set(CMAKE_CXX_FLAGS_RELEASE "-O2 -DNDEBUG ${TIKV_HARDENING_FLAGS}")
set(CMAKE_C_FLAGS_RELEASE "${CMAKE_CXX_FLAGS_RELEASE}")
set(CMAKE_CXX_FLAGS_DEBUG "-O0 -g1")
if(TIKV_SANITIZE)
  # No optimisation: that would double what compiling takes, and CI does it from cold.
  set(CMAKE_CXX_FLAGS_DEBUG "-O0 -g1 -fno-omit-frame-pointer")
  add_compile_options(-fsanitize=${TIKV_SANITIZE} -fno-sanitize-recover=all)
  add_link_options(-fsanitize=${TIKV_SANITIZE})
  add_compile_definitions(_GLIBCXX_ASSERTIONS)  # indices inside a capacity, empty optionals
endif()

# TIKV_PGO_FLAGS are for RocksDB too, which is optimised together with our code.  Other release builds save
# compile time by optimising some code less (TIKV_QUICK).
set(TIKV_QUICK OFF)
if(TIKV_PGO)
  set(TIKV_PGO_FLAGS -flto=auto -fno-plt)
  if(TIKV_PGO STREQUAL "generate")
    list(APPEND TIKV_PGO_FLAGS -fprofile-generate -fprofile-update=single)
  else()
    # Threads lose some counts, which needs correcting.  Code that the training runs little or not at all is
    # still compiled for speed, since it may be all that somebody's workload runs.
    list(APPEND TIKV_PGO_FLAGS -fprofile-use -fprofile-correction -fprofile-partial-training
         --param=hot-bb-count-ws-permille=999 -Wno-missing-profile)
  endif()
  add_compile_options(${TIKV_PGO_FLAGS})
  add_link_options(${TIKV_PGO_FLAGS} -g0)  # What ships has no debug information.  Function names remain.
  # Across files, g++ can warn of branches that never run, such as new[] of a negative size.  Other builds keep these warnings.
  add_link_options(-Wno-alloc-size-larger-than -Wno-stringop-overflow)
  set(CMAKE_AR ${CMAKE_CXX_COMPILER_AR})
  set(CMAKE_RANLIB ${CMAKE_CXX_COMPILER_RANLIB})
  set_property(GLOBAL APPEND PROPERTY JOB_POOLS link=1)  # Each link uses all cores.
  set(CMAKE_JOB_POOL_LINK link)
elseif(CMAKE_BUILD_TYPE STREQUAL "Release")
  set(TIKV_QUICK ON)
endif()

if(TIKV_FUZZ)
  # ccache sees only the list's name, so that has a hash and no path.
  set(source ${CMAKE_CURRENT_LIST_DIR}/sanitizer-ignorelist.txt)
  file(MD5 ${source} hash)
  configure_file(${source} ignorelist-${hash}.txt COPYONLY)
  add_compile_options(-fsanitize=fuzzer-no-link -fsanitize-address-outline-instrumentation
    -fsanitize-ignorelist=ignorelist-${hash}.txt -fsanitize-coverage-ignorelist=ignorelist-${hash}.txt)
endif()
add_compile_options(-Wall -Wextra -Werror=format-security -Wno-unused-parameter -Wno-missing-field-initializers
                    -fno-semantic-interposition)
add_compile_options(-Wno-cpp)  # Debian 12's Abseil includes <ciso646>, which has a #warning.
if(TIKV_SANITIZE AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  # The added checks hide from the compiler what its flow analysis needs; the release build warns.
  add_compile_options(-Wno-maybe-uninitialized -Wno-array-bounds -Wno-stringop-overflow -Wno-restrict)
endif()
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  # subobject-linkage: it takes sources that are compiled together for headers.
  add_compile_options(-Wno-tsan $<$<COMPILE_LANGUAGE:CXX>:-Wno-subobject-linkage> -fdiagnostics-color=always ${TIKV_GCC_HEAP_FLAG})
else()
  add_compile_options(-Werror=thread-safety)
endif()

# What fmt's and spdlog's own targets define; set for all, since a precompiled header is only used
# where the definitions agree.
add_compile_definitions(FMT_SHARED SPDLOG_SHARED_LIB SPDLOG_COMPILED_LIB SPDLOG_FMT_EXTERNAL)

find_program(MOLD mold)
if(MOLD)
  add_link_options(-fuse-ld=mold)
  if(CMAKE_CROSSCOMPILING)  # A cross compiler does not look for it on the PATH.
    file(CREATE_LINK ${MOLD} ${CMAKE_BINARY_DIR}/ld.mold SYMBOLIC)
    add_link_options(-B${CMAKE_BINARY_DIR})
  endif()
endif()
add_link_options(-Wl,--as-needed)
# The linker's list of inputs would make every build link again: with link-time optimisation it names temporary
# files, and Ninja distrusts it once deploy/release has stripped the program.
set(CMAKE_LINK_DEPENDS_USE_LINKER OFF)

find_program(CCACHE ccache)
if(CCACHE AND NOT TIKV_PGO)  # It rewrites the paths by which a profile names functions.
  # PCH_SLOPPINESS lets ccache share objects although they use a precompiled header; BASEDIR lets
  # two checkouts share one cache.  The depend mode would be faster, but shares nothing between them.
  set(CMAKE_CXX_COMPILER_LAUNCHER ${CMAKE_COMMAND} -E env
      CCACHE_SLOPPINESS=pch_defines,time_macros,include_file_mtime,include_file_ctime
      CCACHE_BASEDIR=${CMAKE_SOURCE_DIR} CCACHE_NOHASHDIR=1 CCACHE_PCH_EXTSUM=1 ${CCACHE})
  if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    add_compile_options(-fpch-preprocess)
  else()
    add_compile_options("SHELL:-Xclang -fno-pch-timestamp")
    # CMake would also pass the header's own path, which ccache does not make relative.
    set(CMAKE_CXX_COMPILE_OPTIONS_USE_PCH -Xclang -include-pch -Xclang <PCH_FILE>)
  endif()
endif()
