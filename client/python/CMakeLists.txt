# The extension module.  pip runs this by way of pyproject.toml and the top folder.
find_package(Python 3.15 REQUIRED COMPONENTS Interpreter Development.Module)
set(package ${CMAKE_CURRENT_SOURCE_DIR}/src/tikvdb)
add_custom_command(OUTPUT native.c DEPENDS ${package}/_native.pyx ${package}/_c.pxd VERBATIM
  COMMAND Python::Interpreter -m cython -Werror ${package}/_native.pyx --output-file native.c)
Python_add_library(_native MODULE native.c)
# The stable ABI lets one wheel serve every Python from 3.15 on.
target_compile_definitions(_native PRIVATE Py_LIMITED_API=0x030F0000)
target_compile_options(_native PRIVATE -O2)
set_target_properties(_native PROPERTIES SUFFIX .abi3.so INSTALL_RPATH $ORIGIN UNITY_BUILD OFF)
target_link_libraries(_native PRIVATE libtikv)
install(TARGETS _native libtikv DESTINATION tikvdb)
install(FILES ${CMAKE_SOURCE_DIR}/LICENSE DESTINATION ${SKBUILD_METADATA_DIR}/licenses)
target_compile_options(_native PRIVATE -Wno-unused-function)  # Cython generates some.
