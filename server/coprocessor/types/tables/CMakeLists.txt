tikv_library(NAME server_coprocessor_types_tables SOURCES packed_tables.cc PCH none)
target_compile_definitions(server_coprocessor_types_tables PRIVATE TIKV_TABLES_DIR="${CMAKE_CURRENT_SOURCE_DIR}")

# The assembler reads the data, so neither the compiler's dependency files nor ccache see it change.
file(GLOB tables *.bin)
set_source_files_properties(packed_tables.cc PROPERTIES OBJECT_DEPENDS "${tables}")
set_target_properties(server_coprocessor_types_tables PROPERTIES UNITY_BUILD OFF CXX_COMPILER_LAUNCHER "")
