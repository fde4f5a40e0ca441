# cmake -Dversion=V -Doutput=FILE -P BuildInfo.cmake: writes the source of lib/base/build_info.h.  Every build
# runs it; the file is touched only if it changes.  TIKV_COMMIT names the commit of a tree without .git.
get_filename_component(root ${CMAKE_CURRENT_LIST_DIR} DIRECTORY)
set(commit "$ENV{TIKV_COMMIT}")
if(commit STREQUAL "" AND EXISTS ${root}/.git)
  execute_process(COMMAND git rev-parse HEAD WORKING_DIRECTORY ${root}
                  OUTPUT_VARIABLE commit OUTPUT_STRIP_TRAILING_WHITESPACE ERROR_QUIET)
  execute_process(COMMAND git --no-optional-locks status --porcelain --untracked-files=no
                  WORKING_DIRECTORY ${root} OUTPUT_VARIABLE changes ERROR_QUIET)
  if(NOT changes STREQUAL "")
    string(APPEND commit -dirty)
  endif()
endif()
if(commit MATCHES "^([0-9a-f]+)(-dirty)?$")
  string(SUBSTRING ${CMAKE_MATCH_1} 0 12 commit)
  string(APPEND commit "${CMAKE_MATCH_2}")
elseif("$ENV{TIKV_COMMIT}" MATCHES "^(unknown)?$")
  set(commit unknown)
else()
  message(FATAL_ERROR "TIKV_COMMIT is '${commit}', which is not a commit hash")
endif()
configure_file(${root}/lib/base/build_info.cc.in ${output} @ONLY)
