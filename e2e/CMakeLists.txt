# The C++ programs that tests start.  runner/groups.go says which tests there are and how they run.
foreach(folder IN ITEMS bench bindings fuzz interop/driver interop/rpc shim sim)
  add_subdirectory(${folder})
endforeach()
