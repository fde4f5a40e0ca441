// The transactions of ../clients.go through the C library's callbacks.
//
//   c-load PD get|commit|scan CALLS_IN_FLIGHT ROWS SECONDS
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <latch>
#include <random>
#include <string>
#include <vector>

#include "client/c/tikv.h"

namespace {

constexpr uint32_t kScanRows = 256;

struct Load {
  tikv_client* client;
  std::string operation;
  size_t rows;
  std::chrono::steady_clock::time_point end;
  std::latch finished;
  const std::string value = std::string(100, 'v');
};

void Require(bool holds, tikv_future* future) {
  if (holds) return;
  std::fprintf(stderr, "unexpected result: %s\n", tikv_future_message(future));
  std::_Exit(1);
}

// Runs one transaction after another.
class Worker {
 public:
  Worker(Load* load, unsigned seed) : load_(*load), random_(seed) {}

  void Begin() { Then<&Worker::OnBegun>(tikv_txn_begin(load_.client, nullptr)); }
  size_t operations() const { return operations_; }

 private:
  template <void (Worker::*kStep)(tikv_future*)>
  void Then(tikv_future* call) {
    const auto run = [](tikv_future* future, void* self) {
      (static_cast<Worker*>(self)->*kStep)(future);
      tikv_future_destroy(future);
    };
    tikv_future_set_callback(call, run, this);
  }

  void OnBegun(tikv_future* future) {
    txn_ = tikv_future_take_txn(future);
    Require(txn_ != nullptr, future);
    char text[32];
    std::snprintf(text, sizeof(text), "table0/%012zu", random_() % (load_.rows - kScanRows));
    const tikv_bytes key = tikv_str(text);
    if (load_.operation == "get") return Then<&Worker::OnEnded>(tikv_txn_get(txn_, key));
    if (load_.operation == "scan")
      return Then<&Worker::OnEnded>(tikv_txn_scan(txn_, {.start = key}, kScanRows, 0));
    tikv_txn_put(txn_, key, {load_.value.data(), load_.value.size()});
    Then<&Worker::OnEnded>(tikv_txn_commit(txn_));
  }

  void OnEnded(tikv_future* future) {
    tikv_bytes value{};
    const tikv_pair* pairs = nullptr;
    if (!tikv_is_retryable(tikv_future_wait(future))) {
      Require(tikv_future_value(future, &value) || tikv_future_pairs(future, &pairs) == kScanRows ||
                  tikv_future_number(future) > 0,
              future);
      ++operations_;
    }
    tikv_txn_destroy(txn_);
    std::chrono::steady_clock::now() < load_.end ? Begin() : load_.finished.count_down();
  }

  Load& load_;
  std::mt19937 random_;
  tikv_txn* txn_ = nullptr;
  size_t operations_ = 0;
};

}  // namespace

int main(int argc, char** argv) {
  if (argc != 6) return 2;
  const tikv_client_options options{.struct_size = sizeof(options), .pd = argv[1]};
  tikv_future* connecting = tikv_connect(&options);
  Require(tikv_future_wait(connecting) == TIKV_OK, connecting);
  const int calls = std::stoi(argv[3]);
  const std::chrono::milliseconds length(static_cast<int64_t>(std::stod(argv[5]) * 1000));
  Load load{tikv_future_take_client(connecting), argv[2], std::stoul(argv[4]),
            std::chrono::steady_clock::now() + length, std::latch(calls)};
  tikv_future_destroy(connecting);
  std::vector<Worker> workers;
  workers.reserve(calls);
  for (int i = 0; i < calls; ++i) workers.emplace_back(&load, i).Begin();
  load.finished.wait();
  tikv_client_destroy(load.client);
  size_t operations = 0;
  for (const Worker& worker : workers) operations += worker.operations();
  std::printf("{\"operations\": %zu}\n", operations);
}
