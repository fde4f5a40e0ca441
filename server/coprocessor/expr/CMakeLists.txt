tikv_library(NAME server_coprocessor_expr
  SOURCES
    arithmetic.cc
    call.cc
    cast_json.cc
    cast_number.cc
    cast_time.cc
    compare.cc
    control.cc
    date_arithmetic.cc
    expression.cc
    hash_functions.cc
    json_functions.cc
    logic.cc
    math.cc
    pattern.cc
    regexp.cc
    regexp_functions.cc
    signature.cc
    string_functions.cc
    time_functions.cc
    vector_functions.cc
  DEPS server_coprocessor_types absl::flat_hash_set ZLIB::ZLIB OpenSSL::Crypto re2)

tikv_test(NAME server_coprocessor_expr_test
  SOURCES
    ../types/collation_test.cc
    ../types/date_time_test.cc
    ../types/decimal_test.cc
    ../types/json_test.cc
    cast_time_test.cc
    compare_test.cc
    control_test.cc
    date_arithmetic_test.cc
    json_functions_test.cc
    number_functions_test.cc
    signature_test.cc
    string_functions_test.cc
    time_functions_test.cc
    vector_functions_test.cc
  DEPS server_coprocessor_expr)
