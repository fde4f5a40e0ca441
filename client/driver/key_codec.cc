#include "client/driver/key_codec.h"

#include "lib/base/boundaries.h"
#include "lib/base/memcomparable.h"
#include "lib/base/status.h"
#include "protocol/keyspace.h"

namespace tikv::client {

KeyCodec::KeyCodec(Mode mode, std::optional<uint32_t> keyspace)
    : keyspace_(keyspace.value_or(0)),
      encoded_(keyspace.has_value() || mode == Mode::kTransactional) {
  if (!keyspace) return;
  prefix_ = protocol::KeyspacePrefix(static_cast<char>(mode), *keyspace);
  prefix_end_ = protocol::KeyspacePrefix(static_cast<char>(mode), *keyspace + 1);
}

KeyCodec KeyCodec::ForTransactions(std::optional<uint32_t> keyspace) {
  return KeyCodec(Mode::kTransactional, keyspace);
}

std::string KeyCodec::Key(std::string_view user) const {
  std::string wire = prefix_;
  wire += user;
  return wire;
}

std::string KeyCodec::RangeEnd(std::string_view user) const {
  return user.empty() ? prefix_end_ : Key(user);
}

std::string KeyCodec::User(std::string_view wire) const {
  return std::string(wire.substr(std::min(wire.size(), prefix_.size())));
}

std::string KeyCodec::ToPd(std::string_view wire) const {
  return encoded_ && !wire.empty() ? EncodeMemcomparable(wire) : std::string(wire);
}

absl::StatusOr<std::string> KeyCodec::FromPd(std::string_view boundary) const {
  if (!encoded_ || boundary.empty()) return std::string(boundary);
  if (prefix_.empty()) return PlainBound(DecodableAfter(boundary));
  std::string_view rest = boundary;
  std::optional<std::string> wire = DecodeMemcomparable(&rest);
  if (wire.has_value() && rest.empty()) return *std::move(wire);
  return InvalidArgument(
      "PD sent a region boundary that is not an encoded key: do the stores run with another API "
      "version?");
}

}  // namespace tikv::client
