tikv_library(NAME client_rows
  SOURCES csv.cc csv_record.cc json_lines.cc text_file.cc
  DEPS client_admin lib_config protobuf::libprotobuf)

tikv_test(NAME client_rows_test SOURCES rows_test.cc DEPS client_rows)
