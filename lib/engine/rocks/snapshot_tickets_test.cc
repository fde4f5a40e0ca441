#include "lib/engine/rocks/snapshot_tickets.h"

#include <gtest/gtest.h>

#include <thread>
#include <vector>

namespace tikv::engine {
namespace {

TEST(SnapshotTicketsTest, WaitsForTheTicketsOfEveryThread) {
  SnapshotTickets tickets;
  std::vector<SnapshotTickets::Ticket> out(8);
  std::vector<std::thread> threads;
  threads.reserve(out.size());
  for (auto& ticket : out) threads.emplace_back([&] { ticket = tickets.Take(); });
  for (std::thread& thread : threads) thread.join();
  for (const auto& ticket : out) {
    EXPECT_FALSE(tickets.WaitForAll(std::chrono::milliseconds(0)));
    tickets.Return(ticket);
  }
  EXPECT_TRUE(tickets.WaitForAll(std::chrono::milliseconds(0)));
}

// There is always a ticket out, so this ends only if later ones are ignored and returns wake it.
TEST(SnapshotTicketsTest, LaterTicketsDoNotHoldUpAWaiter) {
  SnapshotTickets tickets;
  SnapshotTickets::Ticket held = tickets.Take();
  std::atomic<bool> done{false};
  std::thread waiter([&] {
    EXPECT_TRUE(tickets.WaitForAll(std::chrono::hours(1)));
    done = true;
  });
  while (!done) {
    tickets.Return(std::exchange(held, tickets.Take()));
    std::this_thread::yield();
  }
  waiter.join();
  tickets.Return(held);
}

}  // namespace
}  // namespace tikv::engine
