// Bounds that Beast's parser lacks, for requests and for answers.
#pragma once

#include <boost/beast/core/flat_buffer.hpp>
#include <boost/beast/http/basic_parser.hpp>

namespace tikv::http {

// How much is read at a time while a head is awaited.
inline constexpr size_t kReadBytes = 16 << 10;
// What a buffer may hold beyond a head: Beast bounds neither a chunk's first line nor trailers.
inline constexpr size_t kMaxUnparsedBytes = 64 << 10;

// Takes from `buffer` what it has of a message's head.  need_more: read and call again;
// header_limit: it is longer than `*room`, which is counted down.  Beast's own limit is only of
// what it is given at once.
template <bool kIsRequest>
boost::system::error_code ParseHead(boost::beast::http::basic_parser<kIsRequest>& parser,
                                    boost::beast::flat_buffer& buffer, size_t* room) {
  namespace bhttp = boost::beast::http;
  boost::system::error_code error;
  const size_t parsed = parser.put(buffer.data(), error);
  const size_t seen = error == bhttp::error::need_more ? buffer.size() : parsed;
  if (seen > *room) return bhttp::error::header_limit;
  buffer.consume(parsed);
  *room -= parsed;
  return error;
}

}  // namespace tikv::http
