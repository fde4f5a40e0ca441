# All that needs no gRPC C++, which the driver does without.
tikv_library(NAME lib_rpc_core
  SOURCES call.cc channel.cc client_headers.cc connection.cc flow_control.cc gzip.cc
          listener.cc loop.cc mailbox.cc members_only.cc message_reader.cc request_dispatcher.cc
          disconnect.cc divert.cc request_rules.cc resolver.cc
          response_writer.cc server.cc session.cc stream_client.cc stream_connection.cc stream_output.cc
          stream_session.cc timeouts.cc transport.cc typed.cc wire.cc
  DEPS lib_base lib_tls absl::strings protobuf::libprotobuf PkgConfig::NGHTTP2 OpenSSL::SSL
       ZLIB::ZLIB Threads::Threads)

tikv_library(NAME lib_rpc_client
  SOURCES client/call.cc client/connection.cc client/loop_executor.cc client/pool.cc client/shared_tls.cc
  DEPS lib_rpc_core)
if(TIKV_CLIENT_ONLY)
  return()
endif()

tikv_library(NAME lib_rpc
  SOURCES client_stream.cc client_unary.cc grpc_channel.cc
  DEPS lib_rpc_core gRPC::grpc++)

tikv_library(NAME lib_rpc_metrics
  SOURCES method_metrics.cc server_metrics.cc
  DEPS lib_rpc lib_metrics)

tikv_test(NAME lib_rpc_test
  UNEMULATED "ListenerTest.WhoGaveUpWhileWaitingIsNotAccepted:TlsDeathTest.*"  # QEMU cuts TCP_INFO short, and cannot exec this program.
  SOURCES backlog_test.cc busy_test.cc client/channel_test.cc flood_guard_test.cc flow_control_test.cc linger_test.cc
          grpc_channel_test.cc listener_test.cc method_metrics_test.cc mutation_test.cc read_size_test.cc
          request_rules_test.cc stream_client_test.cc stream_peers_test.cc tls_test.cc
          output_budget_test.cc timeouts_test.cc together_test.cc unfinished_test.cc wire_test.cc
  DEPS lib_rpc lib_rpc_client lib_rpc_metrics
  ENVIRONMENT "LSAN_OPTIONS=print_suppressions=0:suppressions=${CMAKE_SOURCE_DIR}/cmake/lsan-cares.supp")

add_subdirectory(sim)
