// Moves 10 from alice to bob in one transaction, and prints their balances.
#include <absl/strings/numbers.h>

#include <iostream>

#include "client/txn_client.h"

namespace {

using tikv::client::Transaction;

// Adds `amount` to an account, and returns the new balance.  A new account holds 100.
absl::StatusOr<int> Add(Transaction& txn, const std::string& account, int amount) {
  absl::StatusOr<std::optional<std::string>> value = txn.Get(account);
  if (!value.ok()) return value.status();
  int balance = 0;
  if (!absl::SimpleAtoi(value->value_or("100"), &balance)) {
    return absl::DataLossError(account + " does not hold a number");
  }
  balance += amount;
  if (absl::Status put = txn.Put(account, std::to_string(balance)); !put.ok()) return put;
  return balance;
}

absl::Status Transfer(const std::string& pd) {
  auto client = tikv::client::TxnClient::Connect({.pd_endpoints = {pd}});
  if (!client.ok()) return client.status();

  absl::StatusOr<int> alice, bob;
  int attempts = 0;
  // Run commits if the function returns OK, and calls it again after a conflict.
  absl::Status status = (*client)->Run([&](Transaction& txn) {
    if (++attempts > 1) std::cerr << "conflict, retrying\n";
    alice = Add(txn, "alice", -10);
    if (!alice.ok()) return alice.status();
    bob = Add(txn, "bob", 10);
    return bob.status();
  });
  if (status.ok()) std::cout << "alice=" << *alice << " bob=" << *bob << "\n";
  return status;
}

}  // namespace

int main(int argc, char** argv) {
  if (argc != 2) {
    std::cerr << "usage: transfer PD_ADDRESS\n";
    return 2;
  }
  absl::Status status = Transfer(argv[1]);
  if (!status.ok()) std::cerr << status << "\n";
  return status.ok() ? 0 : 1;
}
