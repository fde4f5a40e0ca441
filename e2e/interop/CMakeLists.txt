# Unmodified clients and programs from their registries; README.md describes the suites.
tikv_e2e_cluster(NAME etcdctl DIR etcdctl TIMEOUT 120 STORES 1 COMMAND ./run @PD)
tikv_e2e_cluster(NAME ycsb DIR .. TIMEOUT 600 STORES 3 COMMAND go run ./interop/ycsb -pd @PD)
# Workloads A and E hold every kind of request that the others send.
tikv_e2e_cluster(NAME ycsb_v2 DIR .. TIMEOUT 600 STORES 1
  CONFIG "storage.enable-ttl = true\nstorage.api-version = 2"
  COMMAND go run ./interop/ycsb -v2 -workload ae -pd @PD)

# The Rust, Python and Java clients.  The time limits allow for compiling with an empty cache.
set(CLIENTS go test -count=1 -timeout 1150s -parallel 5 -v . -bin=${E2E_BIN})
tikv_e2e(NAME clients_raw DIR . TIMEOUT 1200 COMMAND ${CLIENTS} -run TestRaw)
tikv_e2e(NAME clients_txn DIR . TIMEOUT 1200 COMMAND ${CLIENTS} -run TestTransactions)
tikv_e2e(NAME clients_v2 DIR . TIMEOUT 1200 COMMAND ${CLIENTS} -run TestAPIV2)
tikv_e2e_cluster(NAME java_deadlines DIR java TIMEOUT 600 STORES 3
  COMMAND ./deadlines @PD ${E2E_BIN})
# Deadlines of 100 ms do not survive a busy neighbour.
set_tests_properties(e2e_java_deadlines PROPERTIES RUN_SERIAL ON)

string(JOIN "\n" SMALL_REGIONS
  "coprocessor.region-max-keys = 1500"
  "coprocessor.region-split-keys = 1000"
  "coprocessor.region-max-size = '192KiB'"
  "coprocessor.region-split-size = '128KiB'"
  "raftstore.split-region-check-tick-interval = '200ms'")
tikv_e2e_cluster(NAME juicefs DIR juicefs TIMEOUT 900 STORES 3 CONFIG "${SMALL_REGIONS}"
  COMMAND ./run @PD -v)

# The examples of docs/clients.md, by copy and paste.
tikv_e2e_cluster(NAME readme DIR readme TIMEOUT 1200 STORES 1
  COMMAND ./readme.py --pd @PD --build ${CMAKE_BINARY_DIR})

set_tests_properties(e2e_clients_raw e2e_clients_txn e2e_clients_v2 e2e_java_deadlines e2e_readme
  PROPERTIES ENVIRONMENT TIKV_CACHE_DIR=${TIKV_CACHE_DIR})

add_subdirectory(driver)  # Our C++ driver.
add_subdirectory(rpc)     # lib/rpc against other gRPC and HTTP/2 stacks, and under attack.
