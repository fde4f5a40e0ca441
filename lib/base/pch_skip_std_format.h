// Keeps g++ from instantiating std::format, which costs half a second in every source that includes
// <chrono> or <ostream>.  libstdc++ 16 has these declarations itself, but only up to C++20.  We
// format with fmt, so they change no code.  The names are private, so cmake/Targets.cmake first
// checks that they compile.
#pragma once
#include <format>

extern template std::__format::_Sink_iter<char> std::__format::__do_vformat_to<char, 1>(
    std::__format::_Sink_iter<char>, std::string_view, std::format_context&);
extern template std::__format::_Sink_iter<wchar_t> std::__format::__do_vformat_to<wchar_t, 1>(
    std::__format::_Sink_iter<wchar_t>, std::wstring_view, std::wformat_context&);
