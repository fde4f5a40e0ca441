# Apart, for those that only check URLs.
tikv_library(NAME lib_objstore_location COLD
  SOURCES location.cc object_store.cc
  DEPS lib_http proto absl::strings
  PCH proto)
tikv_library(NAME lib_objstore COLD
  SOURCES aws.cc folder_store.cc s3_store.cc
  DEPS lib_objstore_location lib_encryption absl::time pugixml::pugixml
  PCH proto)
target_link_libraries(lib_objstore PRIVATE CURL::libcurl)
tikv_test(NAME lib_objstore_test
  SOURCES objstore_test.cc
  DEPS lib_objstore lib_sim
  PCH proto)
