#include "lib/config/json_error.h"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>

namespace tikv::config {
namespace {

class JsonErrorFinder : public nlohmann::detail::json_sax_acceptor<nlohmann::json> {
 public:
  bool parse_error(size_t position, const std::string&, const nlohmann::json::exception& error) {
    bytes_read = position;
    message = error.what();
    return false;
  }

  size_t bytes_read = 1;
  std::string message;
};

}  // namespace

std::string JsonError::ToString() const {
  return fmt::format("line {}, column {}: {}", line, column, what);
}

JsonError FindJsonError(std::string_view text) {
  JsonErrorFinder finder;
  nlohmann::json::sax_parse(text.begin(), text.end(), &finder);
  const std::string_view before = text.substr(0, finder.bytes_read - 1);
  // The library's message begins with its own position, and may end with any bytes of the text.
  const std::string message = finder.message.substr(0, finder.message.find("; last read"));
  const size_t dash = message.find(" - ");
  return {static_cast<size_t>(std::ranges::count(before, '\n')) + 1,
          before.size() - before.rfind('\n'),
          dash == std::string::npos ? "invalid value" : message.substr(dash + 3)};
}

}  // namespace tikv::config
