tikv_library(NAME server_coprocessor_analyze
  SOURCES analyze.cc checksum.cc index_analyzer.cc row_sampler.cc sketches.cc
  DEPS server_coprocessor_exec server_storage_raw)
