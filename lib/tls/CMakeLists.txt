tikv_library(NAME lib_tls COLD
  SOURCES context.cc peer.cc source.cc validity.cc
  DEPS lib_base OpenSSL::SSL)

tikv_test(NAME lib_tls_test
  SOURCES context_test.cc peer_test.cc source_test.cc
  DEPS lib_tls)
