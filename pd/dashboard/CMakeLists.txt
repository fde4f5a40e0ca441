set(assets index.html style.css icon.svg main.js api.js dom.js format.js key_map.js panels.js)
list(TRANSFORM assets PREPEND ${CMAKE_CURRENT_SOURCE_DIR}/static/)
set(embedded ${CMAKE_CURRENT_BINARY_DIR}/assets.cc)
add_custom_command(OUTPUT ${embedded}
  COMMAND ${CMAKE_COMMAND} -DOUT=${embedded} "-DFILES=${assets}" -P ${CMAKE_CURRENT_SOURCE_DIR}/embed.cmake
  DEPENDS ${assets} embed.cmake VERBATIM)
# Apart, so that a change to the page recompiles nothing else.
tikv_library(NAME pd_dashboard_assets PCH none SOURCES ${embedded})

tikv_library(NAME pd_dashboard COLD PCH proto
  SOURCES key_map.cc overview.cc register.cc
  DEPS pd_dashboard_assets pd_service_http)
tikv_test(NAME pd_dashboard_test PCH proto
  SOURCES key_map_test.cc
  DEPS pd_dashboard)
