tikv_library(NAME server_codec SOURCES key_shapes.cc keys.cc records.cc timestamp.cc DEPS lib_base protocol)

tikv_test(NAME server_codec_test SOURCES codec_test.cc key_shapes_test.cc records_test.cc DEPS server_codec)
