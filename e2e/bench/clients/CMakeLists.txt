tikv_binary(NAME c-load SOURCES c_load.cc DEPS libtikv)
