// Why a transaction cannot have a key.  The cases and their fields are the protocol's, since it is
// the client that acts on them.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "proto/kvrpcpb.pb.h"
#include "protocol/reason.h"
#include "server/storage/mvcc/mvcc_reader.h"

namespace tikv::server {

using KeyError = kvrpcpb::KeyError;
// Of a step of a transaction; empty when it is taken.
using Refusal = std::optional<KeyError>;

kvrpcpb::Op OpOf(RecordType type);

// A shared lock has only its key, its type and its holders in `shared_lock_infos`.
kvrpcpb::LockInfo DescribeLock(const TxnKey& key, const LockRecord& lock);
// All that is kept of a key, newest first.
kvrpcpb::MvccInfo DescribeKey(MvccReader* reader, const TxnKey& key);

// Ends the transaction.  Clients look for the original's `name` of the case in the text.
KeyError Abort(std::string_view name, std::string_view text);
KeyError Abort(std::string_view name, const TxnKey& key, uint64_t start_ts);
// For a refusal because of rights, a quota or the state of a keyspace.
KeyError ErrorOfRefusal(const absl::Status& refusal);
// Names only the oldest holders of a crowded shared lock; a retry meets the rest.
KeyError KeyIsLocked(const TxnKey& key, const LockRecord& lock);
// `other` came between the transaction of `start_ts` and the key.
KeyError WriteConflict(kvrpcpb::WriteConflict::Reason reason, const TxnKey& key, uint64_t start_ts,
                       const std::string& primary, const Version& other);
KeyError AlreadyExist(const TxnKey& key);
// An error if the key's newest value contradicts what the mutation asserts about its existence.
Refusal VerifyAssertion(MvccReader* reader, const TxnKey& key, uint64_t start_ts,
                        kvrpcpb::Assertion asserted);
// `key` is prewritten by another transaction with the same start timestamp.
KeyError StartTsInUse(const TxnKey& key, uint64_t start_ts);
KeyError TxnNotFound(const TxnKey& primary, uint64_t start_ts);
KeyError TxnLockNotFound(const TxnKey& key, uint64_t start_ts);
KeyError CommitTsExpired(const TxnKey& key, uint64_t start_ts, uint64_t attempted, uint64_t least);

// Puts the error where the reply has a place for it: a key error, a list of them, a text.
template <class Response>
void SetKeyError(KeyError error, Response* response) {
  if constexpr (requires { response->add_errors(); }) {
    *response->add_errors() = std::move(error);
  } else if constexpr (requires { response->error().abort(); }) {
    // Older clients look only at the pairs.
    if constexpr (requires { response->add_pairs(); })
      *response->add_pairs()->mutable_error() = error;
    *response->mutable_error() = std::move(error);
  } else if constexpr (requires { response->error(); }) {
    response->set_error(error.abort());
    protocol::DeclareReason(response, protocol::ReasonOf(error, error.abort()));
  } else if constexpr (requires { response->other_error(); }) {
    response->set_other_error(error.abort());
  }
}

}  // namespace tikv::server
