tikv_library(NAME lib_encryption
  SOURCES config.cc crypto.cc encrypted_files.cc key_ring.cc
  DEPS lib_config lib_env OpenSSL::Crypto)
tikv_test(NAME lib_encryption_test
  SOURCES encryption_test.cc
  DEPS lib_encryption lib_sim)
