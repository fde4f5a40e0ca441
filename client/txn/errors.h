// Statuses that ErrorOf can classify, and what the stores' key errors mean.
#pragma once

#include <absl/status/status.h>

#include <string>
#include <string_view>
#include <vector>

#include "client/driver/key_codec.h"
#include "client/txn_client.h"
#include "proto/kvrpcpb.pb.h"

namespace tikv::client {

// A status with the code that txn_client.h gives for `error`.  REQUIRES: neither kNone nor kOther.
absl::Status MakeError(TxnError error, std::string_view message);
// kUndetermined, because of `cause`.
absl::Status Undetermined(uint64_t start_ts, const absl::Status& cause);
// kKeyExists.
absl::Status KeyExists(std::string_view user_key);

// The status for a key error that the caller has no remedy for.  Never OK.
absl::Status StatusOf(const kvrpcpb::KeyError& error, const KeyCodec& codec);
// Whether a read failed only because its result would be too large for one reply.
bool IsResultTooLarge(const kvrpcpb::KeyError& error);

// The stores' own limits are lower by default.  These keep one request from breaking the stream
// that it shares with others.
constexpr size_t kMaxKeyBytes = 64 << 10;
constexpr size_t kMaxValueBytes = 32 << 20;
// InvalidArgument for an empty key, kTooLarge for a long one.
absl::Status CheckKey(std::string_view key);
absl::Status CheckKeys(const std::vector<std::string>& keys);

// A key for a message: in quotes, escaped, and shortened if it is long.
std::string Quoted(std::string_view key);

}  // namespace tikv::client
