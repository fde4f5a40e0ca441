# What needs more than one module: real servers, real clients.  Each suite is one ctest entry with
# the label e2e; `ctest -L e2e` runs them all, `ctest -R e2e_kill` one.
#
# Two at a time at most (-j 2): each starts servers of its own on free ports.
set(E2E_BIN ${CMAKE_BINARY_DIR}/bin)

add_subdirectory(bench)
add_subdirectory(shim)
add_subdirectory(fuzz)
add_subdirectory(sim)

# tikv_e2e(NAME kill DIR process TIMEOUT 600 COMMAND go test ...)
function(tikv_e2e)
  cmake_parse_arguments(A "" "NAME;DIR;TIMEOUT" "COMMAND" ${ARGN})
  add_test(NAME e2e_${A_NAME} COMMAND ${A_COMMAND}
           WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR}/${A_DIR})
  set_tests_properties(e2e_${A_NAME} PROPERTIES LABELS e2e TIMEOUT ${A_TIMEOUT})
endfunction()

# The tree's own rules, and that they fire.
add_test(NAME e2e_tidy_rules COMMAND python3 tidy_test.py
         WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR}/tidy)
set_tests_properties(e2e_tidy_rules PROPERTIES LABELS e2e TIMEOUT 60)

tikv_e2e(NAME wire DIR wire TIMEOUT 300 COMMAND go test -count=1 ./...)
tikv_e2e(NAME history DIR . TIMEOUT 300
  COMMAND go test -count=1 ./process/history ./process/network ./process/raw ./process/chaos)

# Black-box suites that the originals pass: PD.
# Left out are cases of what is not built: changes of placement rules and of region labels.
foreach(package IN ITEMS handshake tso etcd region gc http ha bad)
  tikv_e2e(NAME pd_${package} DIR conformance TIMEOUT 600
    COMMAND go test -count=1 -skip "TestPlacementRules|TestRegionLabels" ./pd/${package} -better
            -pd-bin=${E2E_BIN}/pd-server)
endforeach()

# The same: stores.  with-cluster starts a cluster, runs the command and stops it.
set(WITH_CLUSTER sh -c "cd .. && go build -o ${CMAKE_BINARY_DIR}/with-cluster ./process/with-cluster")
add_test(NAME e2e_build_with_cluster COMMAND ${WITH_CLUSTER}
         WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR}/process)
set_tests_properties(e2e_build_with_cluster PROPERTIES LABELS e2e FIXTURES_SETUP with_cluster)

function(tikv_e2e_cluster)
  cmake_parse_arguments(A "" "NAME;DIR;TIMEOUT;STORES;CONFIG;PD_CONFIG;SPLIT" "COMMAND" ${ARGN})
  tikv_e2e(NAME ${A_NAME} DIR ${A_DIR} TIMEOUT ${A_TIMEOUT}
    COMMAND ${CMAKE_BINARY_DIR}/with-cluster -bin ${E2E_BIN} -stores ${A_STORES}
            "-store-config=${A_CONFIG}" "-pd-config=${A_PD_CONFIG}" "-split=${A_SPLIT}"
            -- ${A_COMMAND})
  set_tests_properties(e2e_${A_NAME} PROPERTIES FIXTURES_REQUIRED with_cluster)
endfunction()

# Cases about what is not built (README.md, "State").
set(UNBUILT "TestFlush|TestPipelined|TestFlashback|TestSafeTS|TestFollowerRead|TestMerge|TestDebug/ScanMvcc")
# Some cases split regions and then ask the leader or a follower that they knew, so PD leaves leaders
# where they are.
tikv_e2e_cluster(NAME kv_raw DIR conformance TIMEOUT 600 STORES 3
  PD_CONFIG "schedule.leader-schedule-limit = 0"
  COMMAND go test -count=1 -p 1 -skip ${UNBUILT} ./kv/raw ./kv/batch ./kv/debug -better
          -pd=@PD)
tikv_e2e_cluster(NAME kv_region DIR conformance TIMEOUT 600 STORES 3
  PD_CONFIG "schedule.leader-schedule-limit = 0"
  COMMAND go test -count=1 -skip ${UNBUILT} ./kv/region -better -pd=@PD)
tikv_e2e_cluster(NAME kv_txn DIR conformance TIMEOUT 600 STORES 3
  PD_CONFIG "schedule.leader-schedule-limit = 0"
  COMMAND go test -count=1 -p 1 -skip ${UNBUILT} ./kv/txn ./kv/pessimistic ./kv/client -better -pd=@PD)
tikv_e2e_cluster(NAME kv_raw_v1ttl DIR conformance TIMEOUT 600 STORES 1
  CONFIG "storage.enable-ttl = true"
  COMMAND go test -count=1 -p 1 -skip ${UNBUILT} ./kv/raw ./kv/batch ./kv/debug -better
          -api=v1ttl -pd=@PD)
tikv_e2e_cluster(NAME kv_raw_v2 DIR conformance TIMEOUT 600 STORES 1
  CONFIG "storage.enable-ttl = true\nstorage.api-version = 2"
  COMMAND go test -count=1 -p 1 -skip ${UNBUILT} ./kv/raw ./kv/batch ./kv/debug -better
          -api=v2 -pd=@PD)
tikv_e2e_cluster(NAME kv_bad DIR conformance TIMEOUT 300 STORES 3
  PD_CONFIG "schedule.leader-schedule-limit = 0"
  COMMAND go test -count=1 ./kv/bad -better -pd=@PD)

# Unmodified clients from their registries.
tikv_e2e_cluster(NAME etcdctl DIR interop/etcdctl TIMEOUT 120 STORES 1 COMMAND ./run @PD)
tikv_e2e_cluster(NAME ycsb DIR . TIMEOUT 600 STORES 3 COMMAND go run ./interop/ycsb -pd @PD)
tikv_e2e_cluster(NAME rust DIR interop/rust TIMEOUT 1200 STORES 3 SPLIT s
  COMMAND cargo run -q -- @PD)
# README.md by copy and paste.  After e2e_rust: cargo's lock is held while it compiles, and most is
# compiled then.
tikv_e2e_cluster(NAME readme DIR interop/readme TIMEOUT 1200 STORES 1
  COMMAND ./readme.py --pd @PD --build ${CMAKE_BINARY_DIR})
tikv_e2e_cluster(NAME java DIR interop/java TIMEOUT 600 STORES 3 COMMAND ./run @PD v1)
tikv_e2e_cluster(NAME java_loaded DIR interop/java TIMEOUT 600 STORES 3
  COMMAND ./run @PD loaded ${E2E_BIN})
# The same against API V2, with the keyspace that each client takes by default.
set(V2 "storage.enable-ttl = true\nstorage.api-version = 2")
tikv_e2e_cluster(NAME ycsb_v2 DIR . TIMEOUT 600 STORES 1 CONFIG "${V2}"
  COMMAND go run ./interop/ycsb -v2 -pd @PD)
tikv_e2e_cluster(NAME rust_v2 DIR interop/rust TIMEOUT 1200 STORES 1 SPLIT s CONFIG "${V2}"
  COMMAND cargo run -q -- @PD v2)
tikv_e2e_cluster(NAME java_v2 DIR interop/java TIMEOUT 600 STORES 1 CONFIG "${V2}"
  COMMAND ./run @PD v2)

set_tests_properties(e2e_rust e2e_rust_v2 e2e_readme PROPERTIES
  ENVIRONMENT CARGO_TARGET_DIR=${CMAKE_BINARY_DIR}/cargo)
set_tests_properties(e2e_rust_v2 e2e_readme PROPERTIES DEPENDS e2e_rust)

# The configuration guide.
tikv_e2e(NAME guide DIR overload TIMEOUT 120
  COMMAND go test -count=1 -run "TestGuide|TestBounds" . -bin=${E2E_BIN})
tikv_e2e(NAME memory DIR overload TIMEOUT 180
  COMMAND go test -count=1 -v -run TestMemoryLimit . -bin=${E2E_BIN})

# What faults and bad inputs are drawn from.  Fixed here, so that a red run tells of a change and not of
# luck; `make chaos`, `make power` and `make bad-rows` draw anew.
set(SEED 20)
# Killed processes under load, histories checked.
tikv_e2e(NAME kill DIR process TIMEOUT 900
  COMMAND go test -count=1 -v -run TestKill . -bin=${E2E_BIN} -seed=${SEED})
tikv_e2e(NAME stop DIR process TIMEOUT 300 COMMAND go test -count=1 -run TestStop . -bin=${E2E_BIN})
tikv_e2e(NAME kill_pd DIR process TIMEOUT 300
  COMMAND go test -count=1 -v -run TestPDKill . -bin=${E2E_BIN} -seed=${SEED})
tikv_e2e(NAME pd_faults DIR process TIMEOUT 300
  COMMAND go test -count=1 -v -run "TestPD(Members|Force|Quota|Full|Failed)|TestFaults" . -bin=${E2E_BIN})
# Ten minutes of faults by chance.
tikv_e2e(NAME chaos DIR . TIMEOUT 1200
  COMMAND go run ./process/chaos -bin ${E2E_BIN} -minutes 10 -seed ${SEED}
          -out ${CMAKE_BINARY_DIR}/chaos.html)
tikv_e2e(NAME chaos_txn DIR . TIMEOUT 600
  COMMAND go run ./process/chaos -bin ${E2E_BIN} -load txn -minutes 1 -seed ${SEED}
          -out ${CMAKE_BINARY_DIR}/chaos-txn.html)
tikv_e2e(NAME gc DIR process TIMEOUT 300 COMMAND go test -count=1 -run TestGarbage . -bin=${E2E_BIN})
tikv_e2e(NAME tls DIR process TIMEOUT 300 COMMAND go test -count=1 -run TestTLS . -bin=${E2E_BIN})
tikv_e2e(NAME config DIR process TIMEOUT 300
  COMMAND go test -count=1 -run TestConfig . -bin=${E2E_BIN})
# Mounts a small disk; without the right to, it says so and passes.
tikv_e2e(NAME disk DIR process TIMEOUT 300 COMMAND go test -count=1 -run TestFullDisk . -bin=${E2E_BIN})
tikv_e2e(NAME playground DIR process TIMEOUT 300
  COMMAND go test -count=1 -run TestPlayground . -bin=${E2E_BIN})
add_subdirectory(interop/driver)

# tikv-ctl as typed, and the C++ driver while regions split, leaders move and stores die.
tikv_e2e(NAME ctl DIR process TIMEOUT 300
  COMMAND go test -count=1 -v -run "TestCtl|TestDriver" . -bin=${E2E_BIN})

# The power goes, and what was not synced with it.  `make power` does it for longer.
tikv_e2e(NAME power_model DIR power TIMEOUT 60
  COMMAND go test -count=1 -skip "TestPD|TestThree|TestOne|TestJoining|TestEvery|TestTeeth" .)
tikv_e2e(NAME power DIR power TIMEOUT 900
  COMMAND go test -count=1 -v -run "TestPD|TestThree|TestOne|TestJoining|TestEvery|TestTeeth" .
          -bin=${E2E_BIN} -cuts=25 -seed=${SEED})

# What the originals' dashboards and alerts ask for; slow log and traces.
tikv_e2e(NAME dashboards DIR . TIMEOUT 400
  COMMAND go test -count=1 -v -skip "TestPanels|TestAlerts|Queries|TestRunbooks" ./dashboards
          -bin=${E2E_BIN})
# Ours, in deploy/, at a real Prometheus, and the commands of docs/runbooks.
tikv_e2e(NAME monitoring DIR . TIMEOUT 400
  COMMAND go test -count=1 -v -run "TestPanels|TestAlerts|Queries|TestRunbooks" ./dashboards
          -bin=${E2E_BIN})

# Every row of the table of bad inputs.  `make bad-rows` sends more of each.
tikv_e2e(NAME bad_rows DIR badinput TIMEOUT 900
  COMMAND go test -count=1 -timeout 880s -v . -bin=${E2E_BIN})
set_tests_properties(e2e_bad_rows PROPERTIES ENVIRONMENT "VARIANTS=100;SEED=${SEED}")

# The ways to run a cluster without Kubernetes: docs/compose.md, docs/systemd.md.
tikv_e2e(NAME compose DIR . TIMEOUT 200 COMMAND go test -count=1 -v ./compose -bin=${E2E_BIN})
tikv_e2e(NAME systemd DIR systemd TIMEOUT 400 COMMAND ./guide.py --bin ${E2E_BIN})

# What users and strangers get wrong: configuration, folders, ports.
tikv_e2e(NAME bad_input DIR process TIMEOUT 300
  COMMAND go test -count=1 -v
          -run "TestBrokenConfig|TestPortTaken|TestFolderInUse|TestForeignFolder"
          . -bin=${E2E_BIN})

# lib/rpc against foreign gRPC and HTTP/2 stacks, and under attack.
add_subdirectory(interop/rpc)

# These measure what a busy neighbour disturbs: deadlines of 100 ms, floods of connections.
set_tests_properties(e2e_java e2e_java_v2 e2e_java_loaded e2e_pd_ha e2e_stop e2e_bad_rows
                     PROPERTIES RUN_SERIAL ON)
# The longest begins first, or it would end alone.
set_tests_properties(e2e_chaos PROPERTIES COST 600)
