// What tikv.h promises, against real servers with API version 2.
//
//   c-api-test PD
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <malloc.h>
#include <poll.h>
#include <sys/wait.h>
#include <unistd.h>

#include <atomic>
#include <future>
#include <map>
#include <memory>
#include <thread>

#include "client/c/tikv.h"

namespace {

using testing::AnyOf;
using testing::HasSubstr;

tikv_client_options client_options{.struct_size = sizeof(client_options), .keyspace = "DEFAULT"};
constexpr tikv_txn_options kPatient{
    .struct_size = sizeof(kPatient), .lock_wait_ms = 3'600'000, .pessimistic = true};

template <class T>
using Owned = std::unique_ptr<T, void (*)(T*)>;

Owned<tikv_future> Succeeded(tikv_future* future) {
  EXPECT_EQ(tikv_future_wait(future), TIKV_OK) << tikv_future_message(future);
  return {future, tikv_future_destroy};
}

tikv_code CodeOf(tikv_future* future) {
  const tikv_code code = tikv_future_wait(future);
  tikv_future_destroy(future);
  return code;
}

std::string TextOf(tikv_bytes bytes) { return {bytes.data, bytes.size}; }

std::string ValueOf(tikv_future* future) {
  const auto done = Succeeded(future);
  tikv_bytes value{};
  return tikv_future_value(future, &value) ? TextOf(value) : "(none)";
}

std::string PairsOf(tikv_future* future) {
  const auto done = Succeeded(future);
  const tikv_pair* pairs = nullptr;
  std::string text;
  for (size_t i = 0; i < tikv_future_pairs(future, &pairs); ++i)
    text += TextOf(pairs[i].key) + "=" + TextOf(pairs[i].value) + " ";
  return text;
}

Owned<tikv_client> Connect(tikv_future* (*connect)(const tikv_client_options*) = tikv_connect) {
  return {tikv_future_take_client(Succeeded(connect(&client_options)).get()), tikv_client_destroy};
}

class CApi : public testing::Test {
 protected:
  Owned<tikv_txn> Begin(const tikv_txn_options* options = nullptr) {
    return {tikv_future_take_txn(Succeeded(tikv_txn_begin(client_.get(), options)).get()),
            tikv_txn_destroy};
  }
  Owned<tikv_snapshot> At(uint64_t timestamp) {
    return {
        tikv_future_take_snapshot(Succeeded(tikv_snapshot_open(client_.get(), timestamp)).get()),
        tikv_snapshot_destroy};
  }
  uint64_t Write(const char* value) {
    const auto txn = Begin();
    EXPECT_EQ(tikv_txn_put(txn.get(), key_, tikv_str(value)), TIKV_OK);
    return tikv_future_number(Succeeded(tikv_txn_commit(txn.get())).get());
  }
  // Others wait for the key while this lives.
  Owned<tikv_txn> Hold() {
    auto holder = Begin(&kPatient);
    Succeeded(tikv_txn_lock(holder.get(), &key_, 1));
    return holder;
  }

  const tikv_bytes key_ = tikv_str(testing::UnitTest::GetInstance()->current_test_info()->name());
  Owned<tikv_client> client_ = Connect();
};

TEST_F(CApi, CallsOfATransactionTakeEffectInOrder) {
  auto txn = Begin();
  const tikv_bytes keys[] = {tikv_str("o/1"), tikv_str("o/2")};
  tikv_future* before = tikv_txn_get(txn.get(), keys[0]);
  tikv_txn_put(txn.get(), keys[0], tikv_str("a"));
  tikv_txn_insert(txn.get(), keys[1], {});
  tikv_future* both = tikv_txn_scan(txn.get(), {.prefix = tikv_str("o/")}, 9, TIKV_SCAN_REVERSE);
  tikv_txn_delete(txn.get(), keys[1]);
  tikv_future* one = tikv_txn_batch_get(txn.get(), keys, 2);
  tikv_future* commit = tikv_txn_commit(txn.get());
  EXPECT_EQ(tikv_txn_put(txn.get(), keys[0], {}), TIKV_INVALID_STATE);
  txn.reset();
  EXPECT_EQ(ValueOf(before), "(none)");
  EXPECT_EQ(PairsOf(both), "o/2= o/1=a ");
  EXPECT_EQ(PairsOf(one), "o/1=a ");
  const uint64_t committed = tikv_future_number(Succeeded(commit).get());
  EXPECT_EQ(PairsOf(tikv_snapshot_batch_get(At(committed).get(), keys, 2)), "o/1=a ");
  EXPECT_EQ(ValueOf(tikv_snapshot_get(At(committed - 1).get(), keys[0])), "(none)");
}

TEST_F(CApi, AQueuedWriteThatFailsFailsTheCommit) {
  auto holder = Hold();
  const auto txn = Begin(&kPatient);
  tikv_future_destroy(tikv_txn_get_for_update(txn.get(), key_));
  EXPECT_EQ(tikv_txn_put(txn.get(), key_, key_), TIKV_OK);
  EXPECT_EQ(tikv_txn_put(txn.get(), {}, key_), TIKV_OK);
  holder.reset();
  EXPECT_EQ(CodeOf(tikv_txn_commit(txn.get())), TIKV_INVALID_ARGUMENT);
  EXPECT_EQ(ValueOf(tikv_txn_get_for_update(Hold().get(), key_)), "(none)");
}

TEST_F(CApi, WrongUseIsAnError) {
  EXPECT_EQ(CodeOf(tikv_connect(nullptr)), TIKV_INVALID_ARGUMENT);
  EXPECT_EQ(CodeOf(tikv_txn_get(nullptr, key_)), TIKV_INVALID_ARGUMENT);
  EXPECT_EQ(CodeOf(tikv_raw_get(client_.get(), key_)), TIKV_INVALID_ARGUMENT);
  EXPECT_EQ(CodeOf(tikv_txn_scan(Begin().get(), {}, 1, 4)), TIKV_INVALID_ARGUMENT);
  EXPECT_EQ(tikv_txn_delete(Begin().get(), {}), TIKV_INVALID_ARGUMENT);
  EXPECT_THAT(tikv_last_message(), HasSubstr("empty"));
  EXPECT_EQ(tikv_future_take_watch(Succeeded(tikv_txn_begin(client_.get(), nullptr)).get()),
            nullptr);
  struct {
    tikv_txn_options known;
    uint64_t later;
  } options{};
  EXPECT_EQ(CodeOf(tikv_txn_begin(client_.get(), &options.known)), TIKV_INVALID_ARGUMENT);
  options.known.struct_size = sizeof(options);
  EXPECT_EQ(CodeOf(tikv_txn_begin(client_.get(), &options.known)), TIKV_OK);
  options.later = 1;
  EXPECT_EQ(CodeOf(tikv_txn_begin(client_.get(), &options.known)), TIKV_INVALID_ARGUMENT);
}

TEST_F(CApi, TimeoutsCancellationAndClosingEndAWait) {
  const auto holder = Hold();
  for (const tikv_code code : {TIKV_TIMEOUT, TIKV_CANCELLED, TIKV_CLOSED}) {
    const auto txn = Begin(&kPatient);
    tikv_future* waiting = tikv_txn_get_for_update(txn.get(), key_);
    EXPECT_FALSE(tikv_future_poll(waiting, 10));
    if (code == TIKV_TIMEOUT) tikv_future_set_timeout(waiting, 10);
    if (code == TIKV_CANCELLED) tikv_future_cancel(waiting);
    if (code == TIKV_CLOSED) client_.reset();
    EXPECT_EQ(CodeOf(waiting), code);
    EXPECT_EQ(tikv_txn_put(txn.get(), key_, {}), code);
    EXPECT_EQ(CodeOf(tikv_txn_commit(txn.get())), code);
  }
}

TEST_F(CApi, ACancelledCommitTellsTheTruth) {
  std::vector<std::jthread> threads(4);
  for (size_t t = 0; t < threads.size(); ++t) {
    threads[t] = std::jthread([this, t] {
      const tikv_txn_options options{.struct_size = sizeof(options),
                                     .two_phase_commit = t % 2 == 0};
      std::map<std::string, tikv_code> outcomes;
      for (int i = 0; i < 100; ++i) {
        const std::string key = "cancelled/" + std::to_string(100 * t + i);
        const auto txn = Begin(&options);
        tikv_txn_put(txn.get(), tikv_str(key.c_str()), tikv_str("v"));
        tikv_future* commit = tikv_txn_commit(txn.get());
        usleep(i * i);  // Varies the step that is cancelled.  Any timing must pass.
        tikv_future_cancel(commit);
        outcomes[key] = CodeOf(commit);
      }
      Succeeded(tikv_client_drain(client_.get()));
      for (const auto& [key, code] : outcomes) {
        const bool stored = ValueOf(tikv_txn_get(Begin().get(), tikv_str(key.c_str()))) == "v";
        EXPECT_THAT(code, AnyOf(TIKV_UNDETERMINED, stored ? TIKV_OK : TIKV_CANCELLED)) << key;
      }
    });
  }
}

TEST_F(CApi, EveryCallbackRunsOnceWhileTheClientGoes) {
  const auto count = [](tikv_future* future, void* ended) {
    EXPECT_THAT(CodeOf(future), AnyOf(TIKV_OK, TIKV_CLOSED));
    ++*static_cast<std::atomic<int>*>(ended);
  };
  for (int round = 0; round < 20; ++round, client_ = Connect()) {
    const auto snapshot = At(0);
    const auto txn = Begin();
    std::atomic<int> ended = 0;
    std::jthread caller([&] {
      for (int i = 0; i < 400; ++i)
        tikv_future_set_callback(
            i % 2 ? tikv_txn_get(txn.get(), key_) : tikv_snapshot_get(snapshot.get(), key_), count,
            &ended);
    });
    usleep(300 * round);  // Varies how many calls are under way.  Any timing must pass.
    client_.reset();
    caller.join();
    EXPECT_EQ(ended, 400);
  }
}

TEST_F(CApi, ACallbackMayDestroyItsClient) {
  const auto holder = Hold();
  const auto holders_client = std::exchange(client_, Connect());  // Closing it would free the key.
  tikv_future* first = tikv_txn_lock(Begin(&kPatient).get(), &key_, 1);
  tikv_future* second = tikv_txn_lock(Begin(&kPatient).get(), &key_, 1);
  const auto destroy = [](tikv_future*, void* argument) {
    auto* client = static_cast<tikv_client*>(argument);
    EXPECT_EQ(CodeOf(tikv_txn_begin(client, nullptr)), TIKV_INVALID_STATE)
        << "it would wait for itself";
    tikv_client_destroy(client);
  };
  EXPECT_EQ(tikv_future_set_callback(first, destroy, client_.release()), TIKV_OK);
  EXPECT_EQ(tikv_future_set_callback(first, destroy, nullptr), TIKV_INVALID_STATE);
  tikv_future_cancel(first);
  tikv_future_destroy(first);
  EXPECT_EQ(CodeOf(second), TIKV_CLOSED);
}

TEST_F(CApi, DrainingWaitsForTheEndOfATransactionWithCallsUnderWay) {
  constexpr tikv_txn_options kImpatient{
      .struct_size = sizeof(kImpatient), .lock_wait_ms = -1, .pessimistic = true};
  for (int round = 0; round < 12; ++round, client_ = Connect()) {
    auto holder = Hold();
    tikv_future_destroy(tikv_txn_get(holder.get(), tikv_str("another key")));
    if (round % 3 == 1) tikv_future_destroy(tikv_txn_rollback(holder.get()));
    if (round % 3 == 2) tikv_future_destroy(tikv_txn_commit(holder.get()));
    holder.reset();
    Succeeded(tikv_client_drain(client_.get()));
    client_ = Connect();
    const auto next = Begin(&kImpatient);
    ASSERT_EQ(CodeOf(tikv_txn_lock(next.get(), &key_, 1)), TIKV_OK) << round;
    Succeeded(tikv_txn_rollback(next.get()));
    Succeeded(tikv_client_drain(client_.get()));
  }
}

TEST_F(CApi, ACallbackNeverWaitsAndADestroyedWatchRunsNone) {
  const auto holder = Hold();
  const auto waiter = Begin(&kPatient);
  tikv_future* blocked = tikv_txn_lock(waiter.get(), &key_, 1);
  const auto wait = [](tikv_future*, void* other) {
    EXPECT_EQ(tikv_future_wait(static_cast<tikv_future*>(other)), TIKV_INVALID_STATE);
  };
  tikv_future_set_callback(Succeeded(tikv_snapshot_open(client_.get(), 0)).get(), wait, blocked);
  tikv_future_cancel(blocked);
  EXPECT_EQ(CodeOf(blocked), TIKV_CANCELLED);

  // Once it is live, nothing happens in a raw watch of this key.
  const auto raw = Connect(tikv_connect_raw);
  tikv_watch* watch = tikv_future_take_watch(
      Succeeded(tikv_watch_open(raw.get(), {.prefix = key_}, nullptr)).get());
  Succeeded(tikv_watch_next(watch));
  tikv_future* next = tikv_watch_next(watch);
  std::promise<std::thread::id> ran_on;
  const auto note = [](tikv_future* future, void* promise) {
    tikv_future_destroy(future);
    std::exchange(*static_cast<std::promise<std::thread::id>*>(promise), {})
        .set_value(std::this_thread::get_id());
  };
  std::future<std::thread::id> thread = ran_on.get_future();
  tikv_future_set_callback(next, note, &ran_on);
  Succeeded(tikv_client_drain(raw.get()));  // It follows that call on the client's thread.
  tikv_watch_destroy(watch);
  EXPECT_NE(thread.get(), std::this_thread::get_id());
}

TEST_F(CApi, RawKeys) {
  const auto raw = Connect(tikv_connect_raw);
  const tikv_pair pairs[] = {{tikv_str("a"), tikv_str("0")},
                             {tikv_str("b"), tikv_str("2")},
                             {tikv_str("a"), tikv_str("1")}};
  Succeeded(tikv_raw_batch_put(raw.get(), pairs, 3, 3600));
  EXPECT_GT(tikv_future_number(Succeeded(tikv_raw_get_ttl(raw.get(), pairs[0].key)).get()), 0);
  EXPECT_EQ(ValueOf(tikv_raw_compare_and_swap(raw.get(), pairs[0].key, nullptr, key_, 0)), "1");
  EXPECT_EQ(ValueOf(tikv_raw_compare_and_swap(raw.get(), pairs[1].key, &pairs[1].value,
                                              tikv_str("3"), 0)),
            "2");
  EXPECT_EQ(PairsOf(tikv_raw_scan(raw.get(), {}, 9, 0)), "a=1 b=3 ");
  Succeeded(tikv_raw_delete_range(raw.get(), {}));
  EXPECT_EQ(ValueOf(tikv_raw_get(raw.get(), pairs[0].key)), "(none)");
}

TEST_F(CApi, AWatchLosesNothingToTimeouts) {
  Owned<tikv_watch> watch(
      tikv_future_take_watch(
          Succeeded(tikv_watch_open(client_.get(), {.prefix = key_}, nullptr)).get()),
      tikv_watch_destroy);
  for (const char* value : {"1", "2", "3"}) Write(value);
  std::string seen;
  while (seen.size() < 3) {
    tikv_future* next = tikv_watch_next(watch.get());
    tikv_future_set_timeout(next, 1);
    tikv_future_wait(next);
    const tikv_watch_event* events = nullptr;
    for (size_t i = 0; i < tikv_future_events(next, &events); ++i) {
      if (events[i].kind == TIKV_EVENT_TRANSACTION) seen += TextOf(events[i].rows[0].value);
    }
    ASSERT_THAT(CodeOf(next), AnyOf(TIKV_OK, TIKV_TIMEOUT));
  }
  EXPECT_EQ(seen, "123");
  tikv_future* last = tikv_watch_next(watch.get());
  watch.reset();
  EXPECT_THAT(CodeOf(last), AnyOf(TIKV_OK, TIKV_CLOSED));
}

TEST_F(CApi, AQueueWakesAnEventLoop) {
  const Owned<tikv_queue> queue(tikv_queue_create(), tikv_queue_destroy);
  const auto snapshot = At(Write("v"));
  std::vector<tikv_future*> futures(100);
  for (size_t i = 0; i < futures.size(); ++i)
    tikv_queue_add(queue.get(), futures[i] = tikv_snapshot_get(snapshot.get(), key_), i);
  pollfd readable{.fd = tikv_queue_fd(queue.get()), .events = POLLIN};
  for (uint64_t left = futures.size(), tag = 0; left > 0;) {
    ASSERT_EQ(poll(&readable, 1, -1), 1);
    if (tikv_queue_take(queue.get(), &tag, 1) == 0) continue;
    EXPECT_TRUE(tikv_future_poll(futures[tag], 0));
    EXPECT_EQ(ValueOf(futures[tag]), "v");
    --left;
  }
}

// These need the system's allocator, or threads after a fork.
using Unsanitized = CApi;

TEST_F(Unsanitized, AChildMustConnectOnItsOwn) {
  Write("v");
  auto holder = Hold();
  tikv_future* waiting = tikv_txn_get_for_update(Begin(&kPatient).get(), key_);
  if (fork() == 0) {
    EXPECT_EQ(CodeOf(waiting), TIKV_FORKED);
    EXPECT_EQ(CodeOf(tikv_txn_commit(holder.get())), TIKV_FORKED);
    holder.reset();
    client_ = Connect();
    EXPECT_EQ(ValueOf(tikv_txn_get(Begin().get(), key_)), "v");
    _exit(HasFailure() ? 1 : 0);
  }
  int status = -1;
  wait(&status);
  EXPECT_EQ(status, 0);
  Succeeded(tikv_txn_rollback(holder.get()));
  EXPECT_EQ(ValueOf(waiting), "v");
}

TEST_F(Unsanitized, MemoryIsFlatOverAMillionCalls) {
  const tikv_txn_options timed{.struct_size = sizeof(timed), .timeout_ms = 3'600'000};
  size_t early = 0;
  for (int round = 0; round < 10'000; ++round) {
    if (round == 500) early = mallinfo2().uordblks;
    if (round % 10 == 0) Write("v");
    const auto txn = Begin(&timed);
    std::vector<tikv_future*> futures(100);
    for (tikv_future*& future : futures) {
      future = tikv_txn_get(txn.get(), key_);
      tikv_future_set_timeout(future, 3'600'000);
    }
    if (round % 3 == 0) tikv_future_cancel(futures.back());
    for (tikv_future* future : futures) ASSERT_THAT(CodeOf(future), AnyOf(TIKV_OK, TIKV_CANCELLED));
  }
  Succeeded(tikv_client_drain(client_.get()));
  EXPECT_LT(mallinfo2().uordblks, early + (500 << 10));
}

}  // namespace

int main(int argc, char** argv) {
  testing::InitGoogleTest(&argc, argv);
  if (argc != 2) return 2;
  client_options.pd = argv[1];
  return RUN_ALL_TESTS();
}
