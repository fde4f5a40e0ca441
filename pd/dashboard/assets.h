// The files of static/, which embed.cmake compiles into the program.
#pragma once

#include <string_view>

namespace tikv::pd::dashboard {

// The contents of a file such as "index.html"; empty if there is no such file.
std::string_view FindAsset(std::string_view name);

}  // namespace tikv::pd::dashboard
