# Unmodified clients from their registries.
tikv_e2e_cluster(NAME etcdctl DIR etcdctl TIMEOUT 120 STORES 1 COMMAND ./run @PD)
tikv_e2e_cluster(NAME ycsb DIR .. TIMEOUT 600 STORES 3 COMMAND go run ./interop/ycsb -pd @PD)
tikv_e2e_cluster(NAME rust DIR rust TIMEOUT 1200 STORES 3 SPLIT s
  COMMAND cargo run -q -- @PD)
# README.md by copy and paste.  After e2e_rust: cargo's lock is held while it compiles, and most is
# compiled then.
tikv_e2e_cluster(NAME readme DIR readme TIMEOUT 1200 STORES 1
  COMMAND ./readme.py --pd @PD --build ${CMAKE_BINARY_DIR})
tikv_e2e_cluster(NAME java DIR java TIMEOUT 600 STORES 3 COMMAND ./run @PD v1)
tikv_e2e_cluster(NAME java_loaded DIR java TIMEOUT 600 STORES 3
  COMMAND ./run @PD loaded ${E2E_BIN})
# The same against API V2, with the keyspace that each client takes by default.
set(V2 "storage.enable-ttl = true\nstorage.api-version = 2")
tikv_e2e_cluster(NAME ycsb_v2 DIR .. TIMEOUT 600 STORES 1 CONFIG "${V2}"
  COMMAND go run ./interop/ycsb -v2 -pd @PD)
tikv_e2e_cluster(NAME rust_v2 DIR rust TIMEOUT 1200 STORES 1 SPLIT s CONFIG "${V2}"
  COMMAND cargo run -q -- @PD v2)
tikv_e2e_cluster(NAME java_v2 DIR java TIMEOUT 600 STORES 1 CONFIG "${V2}"
  COMMAND ./run @PD v2)

set_tests_properties(e2e_rust e2e_rust_v2 e2e_readme PROPERTIES
  ENVIRONMENT CARGO_TARGET_DIR=${CMAKE_BINARY_DIR}/cargo)
set_tests_properties(e2e_rust_v2 e2e_readme PROPERTIES DEPENDS e2e_rust)

# Their deadlines of 100 ms do not survive a busy neighbour.
set_tests_properties(e2e_java e2e_java_v2 e2e_java_loaded PROPERTIES RUN_SERIAL ON)

add_subdirectory(driver)  # Our C++ driver.
add_subdirectory(rpc)     # lib/rpc against other gRPC and HTTP/2 stacks, and under attack.
