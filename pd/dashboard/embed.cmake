# cmake -DOUT=assets.cc "-DFILES=a.html;b.js" -P embed.cmake: implements assets.h with these text files.
set(text "#include \"pd/dashboard/assets.h\"\n\n")
string(APPEND text "std::string_view tikv::pd::dashboard::FindAsset(std::string_view name) {\n")
foreach(file IN LISTS FILES)
  file(READ ${file} content)
  get_filename_component(name ${file} NAME)
  string(APPEND text "  if (name == \"${name}\") return R\"asset(${content})asset\";\n")
endforeach()
file(WRITE ${OUT} "${text}  return {};\n}\n")
