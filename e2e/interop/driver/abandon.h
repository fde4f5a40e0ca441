// Plays a client that dies in the middle of a transaction.
#pragma once

#include <string>
#include <vector>

#include "client/txn_client.h"

namespace tikv::client {

// Puts "abandoned" at `keys` and stops at `stage`, leaving locks that expire at once.  The stages
// are "locked" (pessimistically), "flushed", "prewritten", "async" (all keys prewritten for an
// async commit) and "committed" (the primary key only).
absl::Status AbandonTxn(const TxnClientOptions& options, const std::string& stage,
                        const std::vector<std::string>& keys);

}  // namespace tikv::client
