// clang names this instance otherwise than the g++ that built libfmt, which declares it as defined
// in its library.
#include <fmt/format.h>

#if defined(__clang__) && FMT_VERSION < 100000
template void fmt::detail::vformat_to<char>(
    fmt::detail::buffer<char>&, fmt::basic_string_view<char>,
    fmt::basic_format_args<fmt::buffer_context<fmt::type_identity_t<char>>>,
    fmt::detail::locale_ref);
#endif
