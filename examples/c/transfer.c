// Moves 10 from alice to bob in one transaction, and prints their balances.
#include <stdio.h>
#include <stdlib.h>
#include <tikv.h>
#include <unistd.h>

enum { kMaxAttempts = 20 };

// Waits for a call, reports an error that no retry can mend, and destroys the future.
static tikv_code finish(tikv_future* future) {
  const tikv_code code = tikv_future_wait(future);
  if (code != TIKV_OK && !tikv_is_retryable(code))
    fprintf(stderr, "%s\n", tikv_future_message(future));
  tikv_future_destroy(future);
  return code;
}

// A new account holds 100.
static tikv_code add(tikv_txn* txn, const char* account, long amount, long* balance) {
  char text[32] = "100";
  tikv_bytes value;
  tikv_future* reading = tikv_txn_get(txn, tikv_str(account));
  if (tikv_future_wait(reading) == TIKV_OK && tikv_future_value(reading, &value)) {
    snprintf(text, sizeof text, "%.*s", (int)value.size, value.data);
  }
  const tikv_code code = finish(reading);
  if (code != TIKV_OK) return code;
  *balance = strtol(text, NULL, 10) + amount;
  snprintf(text, sizeof text, "%ld", *balance);
  return tikv_txn_put(txn, tikv_str(account), tikv_str(text));
}

static tikv_code transfer(tikv_client* client) {
  long alice = 0, bob = 0;
  tikv_future* beginning = tikv_txn_begin(client, NULL);
  tikv_future_wait(beginning);
  tikv_txn* txn = tikv_future_take_txn(beginning);
  tikv_code code = finish(beginning);
  if (code == TIKV_OK) code = add(txn, "alice", -10, &alice);
  if (code == TIKV_OK) code = add(txn, "bob", 10, &bob);
  if (code == TIKV_OK) code = finish(tikv_txn_commit(txn));
  if (code == TIKV_OK) printf("alice=%ld bob=%ld\n", alice, bob);
  tikv_txn_destroy(txn);
  return code;
}

int main(int argc, char** argv) {
  if (argc != 2) {
    fputs("usage: transfer PD_ADDRESS\n", stderr);
    return 2;
  }
  const tikv_client_options options = {.struct_size = sizeof options, .pd = argv[1]};
  tikv_future* connecting = tikv_connect(&options);
  tikv_future_wait(connecting);
  tikv_client* client = tikv_future_take_client(connecting);
  if (finish(connecting) != TIKV_OK) return 1;

  tikv_code code = transfer(client);
  for (int attempt = 1; tikv_is_retryable(code) && attempt < kMaxAttempts; ++attempt) {
    fputs("conflict, retrying\n", stderr);
    usleep(attempt * (5000 + getpid() % 5000));
    code = transfer(client);
  }
  tikv_client_destroy(client);
  return code == TIKV_OK ? 0 : 1;
}
