tikv_library(NAME server_coprocessor_types
  SOURCES
    arena.cc
    collation.cc
    column.cc
    convert.cc
    date_time.cc
    decimal.cc
    eval_context.cc
    field_type.cc
    float_vector.cc
    json.cc
  DEPS lib_base lib_env absl::time)
