foreach(folder IN ITEMS scheduler raw mvcc locks txn gc)
  add_subdirectory(${folder})
endforeach()
