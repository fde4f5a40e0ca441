# Apart, for those that only check URLs.
tikv_library(NAME lib_objstore_location COLD
  SOURCES location.cc object_store.cc
  DEPS lib_http proto absl::strings
  PCH proto)
tikv_library(NAME lib_objstore COLD
  SOURCES aws_config.cc aws_protocol.cc connector.cc credential_cache.cc credential_chain.cc
          credential_fetch.cc folder_store.cc s3_client.cc s3_store.cc transport.cc
  DEPS lib_objstore_location lib_encryption absl::time pugixml::pugixml
  PCH proto)
target_link_libraries(lib_objstore PRIVATE lib_env_posix CURL::libcurl)
tikv_test(NAME lib_objstore_test
  SOURCES connector_test.cc credentials_test.cc objstore_test.cc s3_store_test.cc
  DEPS lib_objstore lib_sim
  PCH proto)
