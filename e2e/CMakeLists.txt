# What needs more than one module: real servers, real clients.  Each suite is one ctest entry that starts
# servers of its own on free ports.  `make test` runs the entries e2e_NAME (label e2e); `make test-long` runs
# the long forms, long_NAME (label long).  `ctest -R e2e_kill` runs one.
set(E2E_BIN ${CMAKE_BINARY_DIR}/bin)

# Everything that the suites start.
add_custom_target(e2e_programs)
add_dependencies(e2e_programs tikv-server pd-server tikv-ctl tikv-operator kubectl-tikv tikv_fault
                 sim sim-mutants driver-test txn-driver-test rpc-test-server rpc-test-client check-list-append
                 release_tests)

# tikv_e2e(NAME kill [LONG] DIR process TIMEOUT 600 COMMAND go test ...)
function(tikv_e2e)
  cmake_parse_arguments(A "LONG" "NAME;DIR;TIMEOUT" "COMMAND" ${ARGN})
  set(label e2e)
  if(A_LONG)
    set(label long)
  endif()
  add_test(NAME ${label}_${A_NAME} COMMAND ${A_COMMAND}
           WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR}/${A_DIR})
  set_tests_properties(${label}_${A_NAME} PROPERTIES LABELS ${label} TIMEOUT ${A_TIMEOUT})
endfunction()

add_subdirectory(bench)
add_subdirectory(shim)
add_subdirectory(fuzz)
add_subdirectory(sim)

# The tree's own rules, and that they fire.
add_test(NAME e2e_tidy_rules COMMAND python3 tidy_test.py
         WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR}/tidy)
set_tests_properties(e2e_tidy_rules PROPERTIES LABELS e2e TIMEOUT 60)

tikv_e2e(NAME wire DIR wire TIMEOUT 300 COMMAND go test -count=1 ./...)
tikv_e2e(NAME history DIR . TIMEOUT 300
  COMMAND go test -count=1 ./process/history ./process/network ./process/raw ./process/chaos ./process/dataset)

# Black-box suites that the originals pass: PD.
foreach(package IN ITEMS handshake tso etcd region gc http ha bad)
  tikv_e2e(NAME pd_${package} DIR conformance TIMEOUT 600
    COMMAND go test -count=1 ./pd/${package} -better
            -pd-bin=${E2E_BIN}/pd-server)
endforeach()

# The same: stores.  with-cluster starts a cluster, runs the command and stops it.
set(WITH_CLUSTER sh -c "cd .. && go build -o ${CMAKE_BINARY_DIR}/with-cluster ./process/with-cluster")
add_test(NAME e2e_build_with_cluster COMMAND ${WITH_CLUSTER}
         WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR}/process)
set_tests_properties(e2e_build_with_cluster PROPERTIES LABELS e2e FIXTURES_SETUP with_cluster)

# SMALL_FILES: tiny memtables and caches, and hundreds of table files.
function(tikv_e2e_cluster)
  cmake_parse_arguments(A "SMALL_FILES" "NAME;DIR;TIMEOUT;STORES;CONFIG;PD_CONFIG;SPLIT" "COMMAND" ${ARGN})
  tikv_e2e(NAME ${A_NAME} DIR ${A_DIR} TIMEOUT ${A_TIMEOUT}
    COMMAND ${CMAKE_BINARY_DIR}/with-cluster -bin ${E2E_BIN} -stores ${A_STORES}
            "-store-config=${A_CONFIG}" "-pd-config=${A_PD_CONFIG}" "-split=${A_SPLIT}"
            -small-files=${A_SMALL_FILES} -- ${A_COMMAND})
  set_tests_properties(e2e_${A_NAME} PROPERTIES FIXTURES_REQUIRED with_cluster)
endfunction()

# Some cases split regions and then ask the leader or a follower that they knew, so PD leaves leaders
# where they are.
tikv_e2e_cluster(NAME kv_raw DIR conformance TIMEOUT 600 STORES 3 SMALL_FILES
  PD_CONFIG "schedule.leader-schedule-limit = 0"
  COMMAND go test -count=1 -p 1 ./kv/raw ./kv/batch ./kv/debug -better
          -pd=@PD)
tikv_e2e_cluster(NAME kv_region DIR conformance TIMEOUT 600 STORES 3 SMALL_FILES
  PD_CONFIG "schedule.leader-schedule-limit = 0"
  COMMAND go test -count=1 ./kv/region -better -pd=@PD)
tikv_e2e_cluster(NAME kv_txn DIR conformance TIMEOUT 600 STORES 3 SMALL_FILES
  PD_CONFIG "schedule.leader-schedule-limit = 0"
  COMMAND go test -count=1 -p 1 ./kv/txn ./kv/pessimistic ./kv/client ./kv/copr -better -pd=@PD)
tikv_e2e_cluster(NAME kv_raw_v1ttl DIR conformance TIMEOUT 600 STORES 1 SMALL_FILES
  CONFIG "storage.enable-ttl = true"
  COMMAND go test -count=1 -p 1 ./kv/raw ./kv/batch ./kv/debug -better
          -api=v1ttl -pd=@PD)
tikv_e2e_cluster(NAME kv_raw_v2 DIR conformance TIMEOUT 600 STORES 1 SMALL_FILES
  CONFIG "storage.enable-ttl = true\nstorage.api-version = 2"
  COMMAND go test -count=1 -p 1 ./kv/raw ./kv/batch ./kv/debug -better
          -api=v2 -pd=@PD)
tikv_e2e_cluster(NAME kv_bad DIR conformance TIMEOUT 300 STORES 3 SMALL_FILES
  PD_CONFIG "schedule.leader-schedule-limit = 0"
  COMMAND go test -count=1 ./kv/bad -better -pd=@PD)
# Faults that stores once had.
tikv_e2e_cluster(NAME kv_reported DIR conformance TIMEOUT 600 STORES 1
  COMMAND go test -count=1 ./kv/reported -better -pd=@PD
          -bin=${E2E_BIN})

add_subdirectory(interop)

# Coprocessor requests recorded from a real TiDB.  `make test-sql` runs the tests that need TiDB itself.
tikv_e2e(NAME sql_replay DIR sql/recording TIMEOUT 300 COMMAND go test -count=1 . -bin=${E2E_BIN})
tikv_e2e(NAME sql_tools DIR sql TIMEOUT 120 COMMAND go test -count=1 -run "TestFamilies|TestCompare" . ./suite)

# The configuration guide.
tikv_e2e(NAME guide DIR overload TIMEOUT 120
  COMMAND go test -count=1 -run TestBounds . -bin=${E2E_BIN})
tikv_e2e(NAME memory DIR overload TIMEOUT 180
  COMMAND go test -count=1 -v -run TestMemoryLimit . -bin=${E2E_BIN})

# What faults and bad inputs are drawn from.  Fixed here, so that a red run tells of a change and not of
# luck; `make chaos`, `make power` and `make bad-rows` draw anew.
set(SEED 20)
# Killed processes under load, histories checked.
tikv_e2e(NAME kill DIR process TIMEOUT 900
  COMMAND go test -count=1 -v -run TestKill . -bin=${E2E_BIN} -seed=${SEED} -rounds=8)
tikv_e2e(NAME kill LONG DIR process TIMEOUT 900
  COMMAND go test -count=1 -v -run TestKill . -bin=${E2E_BIN} -seed=${SEED})
tikv_e2e(NAME stop DIR process TIMEOUT 300 COMMAND go test -count=1 -run TestStop . -bin=${E2E_BIN})
# Stalled disks, sleeping regions, and the sizes of the Raft and apply pools.  These mostly wait.
tikv_e2e(NAME raftstore DIR process TIMEOUT 400
  COMMAND go test -count=1 -parallel 4 -run "TestStalled|TestHibernation|TestPoolSizes|TestMerge" . -bin=${E2E_BIN})
tikv_e2e(NAME replica_reads DIR process TIMEOUT 400
  COMMAND go test -count=1 -run "TestReplicaReads|TestFlashback" . -bin=${E2E_BIN})
tikv_e2e(NAME damaged_table DIR process TIMEOUT 400
  COMMAND go test -count=1 -parallel 4 -run TestDamagedTable . -bin=${E2E_BIN})
tikv_e2e(NAME kill_pd DIR process TIMEOUT 300
  COMMAND go test -count=1 -v -run TestPDKill . -bin=${E2E_BIN} -seed=${SEED} -rounds=8)
tikv_e2e(NAME kill_pd LONG DIR process TIMEOUT 300
  COMMAND go test -count=1 -v -run TestPDKill . -bin=${E2E_BIN} -seed=${SEED})
tikv_e2e(NAME pd_settings DIR process TIMEOUT 300
  COMMAND go test -count=1 -run "TestPD(Settings|Region|Diagnostics)" . -bin=${E2E_BIN})
tikv_e2e(NAME placement DIR process TIMEOUT 300
  COMMAND go test -count=1 -parallel 3 -run "TestPlacementRules|TestZones" . -bin=${E2E_BIN})
tikv_e2e(NAME pd_faults DIR process TIMEOUT 300
  COMMAND go test -count=1 -v -run "TestPD(Members|Force|Quota|Full|Failed)|TestFaults" . -bin=${E2E_BIN})
# Random faults under raw and transactional load.
set(CHAOS go run ./process/chaos -bin ${E2E_BIN} -seed ${SEED})
tikv_e2e(NAME chaos DIR . TIMEOUT 600 COMMAND ${CHAOS} -minutes 1 -out ${CMAKE_BINARY_DIR}/chaos.html)
tikv_e2e(NAME chaos_txn DIR . TIMEOUT 600
  COMMAND ${CHAOS} -load txn -minutes 1 -out ${CMAKE_BINARY_DIR}/chaos-txn.html)
tikv_e2e(NAME chaos LONG DIR . TIMEOUT 1200 COMMAND ${CHAOS} -minutes 10 -out ${CMAKE_BINARY_DIR}/chaos.html)
tikv_e2e(NAME gc DIR process TIMEOUT 300
  COMMAND go test -count=1 -run "TestGarbageGoes|TestGarbageCollectorResolvesLocks" . -bin=${E2E_BIN})
tikv_e2e(NAME gc LONG DIR process TIMEOUT 600
  COMMAND go test -count=1 -parallel 5 -run TestGarbage . -bin=${E2E_BIN})
tikv_e2e(NAME shared_locks DIR process TIMEOUT 120
  COMMAND go test -count=1 -run TestSharedLocks . -bin=${E2E_BIN})
tikv_e2e(NAME import DIR process TIMEOUT 180
  COMMAND go test -count=1 -run "TestImport|TestSplitRegionOnTable" . -bin=${E2E_BIN})
# Load-based splits, and PD's hot-region scheduler.
tikv_e2e(NAME hot_spot DIR process TIMEOUT 400 COMMAND go test -count=1 -v -run TestHotSpot . -bin=${E2E_BIN})
# Deleted data gives its space back; tikv-ctl compact.
tikv_e2e(NAME space DIR process TIMEOUT 400 COMMAND go test -count=1 -v -run TestSpace . -bin=${E2E_BIN})
# Backups, restores, migrations, recoveries and encryption at rest.
tikv_e2e(NAME backup DIR backup TIMEOUT 900 COMMAND go test -count=1 -v -parallel 4 -timeout 14m . -bin=${E2E_BIN})
set_tests_properties(e2e_backup PROPERTIES PROCESSORS 2)
# Data that released versions wrote.
tikv_e2e(NAME released DIR released TIMEOUT 400 COMMAND go test -count=1 -v -parallel 4 . -bin=${E2E_BIN})
tikv_e2e(NAME tls DIR process TIMEOUT 300
  COMMAND go test -count=1 -run TestTLS -skip TestTLSRotation . -bin=${E2E_BIN})
tikv_e2e(NAME forwarding DIR process TIMEOUT 300 COMMAND go test -count=1 -run TestForwarding . -bin=${E2E_BIN})
tikv_e2e(NAME tls_rotation LONG DIR process TIMEOUT 300
  COMMAND go test -count=1 -run TestTLSRotation . -bin=${E2E_BIN})
tikv_e2e(NAME older_copy LONG DIR process TIMEOUT 300
  COMMAND go test -count=1 -run TestOlderCopy . -bin=${E2E_BIN})
tikv_e2e(NAME identity DIR process TIMEOUT 300
  COMMAND go test -count=1 -run "TestIdentity|TestAddressesIPv6" . -bin=${E2E_BIN})
tikv_e2e(NAME addresses LONG DIR process TIMEOUT 300
  COMMAND go test -count=1 -run TestAddresses . -bin=${E2E_BIN})
tikv_e2e(NAME config DIR process TIMEOUT 300
  COMMAND go test -count=1 -run "TestConfig|TestStoreSignals|TestStoreRemoved" . -bin=${E2E_BIN})
# Mounts a small disk; without the right to, it says so and passes.
tikv_e2e(NAME disk DIR process TIMEOUT 300 COMMAND go test -count=1 -run TestFullDisk . -bin=${E2E_BIN})
tikv_e2e(NAME playground DIR process TIMEOUT 300
  COMMAND go test -count=1 -run TestPlayground . -bin=${E2E_BIN})

tikv_e2e(NAME packages DIR process TIMEOUT 300 COMMAND go test -count=1 -run TestPackages . -bin=${E2E_BIN})
tikv_e2e(NAME install LONG DIR process TIMEOUT 1800
  COMMAND go test -count=1 -timeout 30m -run TestInstallFromClone . -bin=${E2E_BIN} -install-from-clone)

# tikv-ctl as typed, and the C++ driver while regions split, leaders move and stores die.
tikv_e2e(NAME ctl DIR process TIMEOUT 300
  COMMAND go test -count=1 -v -run "TestCtl|TestDriver" . -bin=${E2E_BIN})

# The transactional C++ driver, alone and with client-go.  The long form commits a million keys and kills stores.
tikv_e2e(NAME txn_driver DIR process TIMEOUT 300
  COMMAND go test -count=1 -run "TestTxnDriver$" . -bin=${E2E_BIN})
tikv_e2e(NAME txn_driver LONG DIR process TIMEOUT 600
  COMMAND go test -count=1 -v -run TestTxnDriverLong . -bin=${E2E_BIN})

# The power goes, and what was not synced with it.  `make power` does it for longer.
set(POWER_CUTS "TestPD|TestThree|TestOne|TestJoining|TestEvery|TestTeeth")
set(POWER go test -count=1 -v -run ${POWER_CUTS} . -bin=${E2E_BIN} -seed=${SEED})
tikv_e2e(NAME power_model DIR power TIMEOUT 60 COMMAND go test -count=1 -skip ${POWER_CUTS} .)
tikv_e2e(NAME power DIR power TIMEOUT 900 COMMAND ${POWER} -cuts=5)
tikv_e2e(NAME power LONG DIR power TIMEOUT 900 COMMAND ${POWER} -cuts=25)

# What the originals' dashboards and alerts ask for; slow log and traces.
tikv_e2e(NAME dashboards DIR . TIMEOUT 400
  COMMAND go test -count=1 -v -skip "TestPanels|TestAlerts|Queries|TestRunbooks" ./dashboards
          -bin=${E2E_BIN})
# Ours, in deploy/, at a real Prometheus, and the commands of docs/runbooks.
tikv_e2e(NAME monitoring DIR . TIMEOUT 400
  COMMAND go test -count=1 -v -run "TestPanels|TestAlerts|Queries|TestRunbooks" ./dashboards
          -bin=${E2E_BIN})

# PD's status page in Chromium.
tikv_e2e(NAME status_page DIR statuspage TIMEOUT 400 COMMAND go test -count=1 -v . -bin=${E2E_BIN})

# Every row of the table of bad inputs.  `make bad-rows` sends more of each.
set(BAD_ROWS go test -count=1 -timeout 880s -v . -bin=${E2E_BIN})
# The short form leaves out the two cases that wait for the servers' timeouts.
tikv_e2e(NAME bad_rows DIR badinput TIMEOUT 900
  COMMAND env VARIANTS=10 SEED=${SEED} ${BAD_ROWS} -skip "TestSilentSnapshots|TestRows/07")
tikv_e2e(NAME bad_rows LONG DIR badinput TIMEOUT 900 COMMAND env VARIANTS=100 SEED=${SEED} ${BAD_ROWS})

# The ways to run a cluster without Kubernetes: docs/compose.md, docs/systemd.md, docs/ansible.md.
tikv_e2e(NAME compose DIR . TIMEOUT 200 COMMAND go test -count=1 -v ./compose -bin=${E2E_BIN})
tikv_e2e(NAME systemd DIR systemd TIMEOUT 400 COMMAND ./guide.py --bin ${E2E_BIN})
tikv_e2e(NAME ansible LONG DIR ansible TIMEOUT 1800 COMMAND go test -count=1 -v -timeout 29m . -bin=${E2E_BIN})

# What users and strangers get wrong: configuration, folders, ports.
tikv_e2e(NAME bad_input DIR process TIMEOUT 300
  COMMAND go test -count=1 -v
          -run "TestBrokenConfig|TestPortTaken|TestFolderInUse|TestForeignFolder"
          . -bin=${E2E_BIN})

# These measure what a busy neighbour disturbs: deadlines of 100 ms, floods of connections.
set_tests_properties(e2e_pd_ha e2e_stop e2e_bad_rows long_bad_rows PROPERTIES RUN_SERIAL ON)
# The longest begins first, or it would end alone.
set_tests_properties(long_chaos PROPERTIES COST 600)
