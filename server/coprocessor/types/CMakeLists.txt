add_subdirectory(tables)

tikv_library(NAME server_coprocessor_types
  SOURCES
    arena.cc
    big_uint.cc
    calendar.cc
    charset.cc
    code_table.cc
    collation.cc
    column.cc
    convert.cc
    date_time.cc
    date_time_parse.cc
    decimal.cc
    decimal_codec.cc
    decimal_text.cc
    duration_parse.cc
    eval_context.cc
    field_type.cc
    float_vector.cc
    interval.cc
    json.cc
    json_builder.cc
    json_edit.cc
    json_parse.cc
    json_path.cc
    json_print.cc
    json_value.cc
    like_pattern.cc
    number_text.cc
    sql_mode.cc time_convert.cc
    time_format.cc
    time_text.cc
    utf8.cc
  DEPS lib_base lib_env absl::flat_hash_set absl::strings absl::time server_coprocessor_types_tables ZLIB::ZLIB)
