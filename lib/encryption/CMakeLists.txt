# Apart from the rest, because the installed driver needs it.
tikv_library(NAME lib_encryption_crypto
  SOURCES crypto.cc
  DEPS lib_base OpenSSL::Crypto)
tikv_library(NAME lib_encryption
  SOURCES config.cc encrypted_files.cc key_ring.cc
  DEPS lib_config lib_encryption_crypto lib_env OpenSSL::Crypto)
tikv_test(NAME lib_encryption_test
  SOURCES encryption_test.cc
  DEPS lib_encryption lib_sim)
