tikv_library(NAME lib_config COLD
  SOURCES bind.cc bind_value.cc config.cc expected_identity.cc key_reference.cc key_table.cc literal.cc json_error.cc literal_json.cc literal_toml.cc toml_edit.cc units.cc
  DEPS lib_base lib_env absl::cord)
# Its macros are not for its neighbours.
set_source_files_properties(literal_toml.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)

tikv_test(NAME lib_config_test
  SOURCES command_line_test.cc config_test.cc key_table_test.cc toml_edit_test.cc units_test.cc
  DEPS lib_config)
