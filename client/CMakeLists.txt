tikv_library(NAME client PCH proto
  SOURCES driver/raw_client.cc txn/txn_client.cc driver/batch_stream.cc driver/grpc_pd.cc driver/grpc_stores.cc
          driver/key_codec.cc driver/locator.cc driver/raw_driver.cc driver/region_cache.cc driver/region_task.cc
          driver/async_raw.cc driver/cause.cc driver/client_thread.cc driver/replica_selector.cc txn/txn_session.cc txn/stale_timestamps.cc
          txn/async_snapshot.cc txn/async_txn.cc txn/batches.cc txn/commit.cc txn/errors.cc txn/inspect.cc txn/lock_cleanup.cc
          txn/lock_resolver.cc txn/pessimistic_lock.cc txn/prewrite.cc txn/runtime.cc txn/store_call.cc
          txn/txn_driver.cc txn/txn_state.cc txn/write_buffer.cc txn/gc_hold.cc txn/resolve_range.cc
          watch/async_watch.cc watch/change_log.cc watch/driver_cluster.cc watch/event_queue.cc watch/row_buffer.cc
          watch/snapshot_pager.cc watch/span_map.cc watch/subscriptions.cc watch/watcher.cc
  DEPS lib_base lib_env lib_env_posix lib_rpc_client lib_pdchannel proto protocol lib_encryption_crypto)

tikv_test(NAME client_test PCH proto
  SOURCES driver/adapters_test.cc driver/region_cache_test.cc driver/raw_codec_test.cc driver/region_task_test.cc
  DEPS client lib_rpc)

tikv_test(NAME client_txn_test PCH proto
  SOURCES txn/async_txn_test.cc txn/commit_test.cc txn/lock_resolver_test.cc txn/pessimistic_lock_test.cc
          txn/replica_read_test.cc txn/testing/scripted_cluster.cc txn/txn_session_test.cc txn/write_buffer_test.cc
  DEPS client lib_sim)

tikv_test(NAME client_watch_test PCH proto
  SOURCES watch/async_watch_test.cc watch/change_log_test.cc watch/event_queue_test.cc watch/row_buffer_test.cc
          watch/snapshot_pager_test.cc watch/span_map_test.cc
  DEPS client lib_sim)

add_subdirectory(c)
if(SKBUILD)
  add_subdirectory(python)
elseif(NOT TIKV_PGO)  # Those libraries hold no machine code, and only the same compiler could link them.
  add_subdirectory(package)
endif()
if(NOT TIKV_CLIENT_ONLY)
  add_subdirectory(admin)
  add_subdirectory(ctl)
  add_subdirectory(rows)
endif()
