tikv_library(NAME server_coprocessor_codec
  SOURCES chunk.cc datum.cc index_decoder.cc table_decoder.cc
  DEPS server_coprocessor_types)
