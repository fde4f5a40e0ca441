#include "server/coprocessor/endpoint.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "lib/env/random.h"
#include "lib/sim/scheduler.h"
#include "server/codec/keys.h"
#include "server/coprocessor/exec/testing.h"
#include "server/coprocessor/range_scanner.h"
#include "server/storage/testing/fake_pool.h"
#include "server/storage/testing/fake_replicated_engine.h"

namespace tikv::copr {
namespace {

using engine::Cf;
using server::LockRecord;
using server::RecordType;
using server::TxnKey;
using server::WriteRecord;

// Time passes with every look at it, so that long requests need several slices.
class TickingClock final : public Clock {
 public:
  MonotonicTime Now() override { return now_ = now_ + tick; }
  MonotonicTime CoarseNow() override { return now_; }
  WallTime Wall() override { return {now_.nanos}; }

  Duration tick = std::chrono::microseconds(200);

 private:
  MonotonicTime now_{1};
};

// One region that ends before the row 1,000,000.
class Store {
 public:
  void Put(Cf cf, const std::string& key, const std::string& value) {
    engine::WriteBatch batch;
    batch.Put(cf, server::DataKey(key), value);
    CHECK_OK(engine.kv().Write(&batch));
  }
  template <class Stored>
  std::string Encode(const TxnKey& key, Stored record, const std::string& value) {
    if (record.type == RecordType::kPut && value.size() > server::kMaxShortValue) {
      Put(Cf::kDefault, key.At(record.start_ts), value);
    } else if (record.type == RecordType::kPut) {
      record.short_value = value;
    }
    return record.Encode();
  }
  void Commit(int64_t id, uint64_t ts, RecordType type, const std::string& value) {
    const TxnKey key(RowKey(id));
    Put(Cf::kWrite, key.At(ts), Encode(key, WriteRecord{.type = type, .start_ts = ts - 1}, value));
  }
  void Lock(int64_t id, uint64_t ts, RecordType type, const std::string& value) {
    const TxnKey key(RowKey(id));
    Put(Cf::kLock, key.encoded,
        Encode(key, LockRecord{.type = type, .primary = "p", .start_ts = ts}, value));
  }

  TickingClock clock;
  server::FakePool pool;
  server::FakeReplicatedEngine engine{"", TxnKey(RowKey(1'000'000)).encoded};
  server::ReadScheduler reads{&engine, &pool, &clock};
};

// Locks from before 40 are resolved, those of 41 committed, and those of 43 in the way.
void FillAtRandom(Store* store, Random* random) {
  constexpr RecordType kWrites[] = {RecordType::kPut,    RecordType::kPut,  RecordType::kPut,
                                    RecordType::kDelete, RecordType::kLock, RecordType::kRollback};
  const auto value = [&] {
    return std::to_string(random->Next()) + std::string(random->OneIn(3) ? 300 : 0, 'v');
  };
  const uint64_t lock_rarity = random->Between(1, 20);
  const uint64_t newest = random->OneIn(2) ? 50 : 98;
  for (int64_t id = 0; id < 40; ++id) {
    for (uint64_t versions = random->Uniform(random->OneIn(5) ? 30 : 3); versions > 0; --versions) {
      store->Commit(id, 2 * random->Between(1, newest / 2), kWrites[random->Uniform(6)], value());
    }
    if (random->OneIn(10))
      store->Put(Cf::kWrite, TxnKey(RowKey(id)).At(2 * random->Uniform(50)) + "raw", "?");
    if (!random->OneIn(lock_rarity)) continue;
    constexpr uint64_t kLockTimes[] = {39, 41, 41, 99};
    store->Lock(id, random->OneIn(30) ? 43 : kLockTimes[random->Uniform(4)],
                kWrites[random->Uniform(5)], value());
  }
}

// Compares with SnapshotRead, which looks every key up on its own.
TEST(RangeScanner, SeesWhatGetsSee) {
  for (uint64_t seed = 1; seed <= 300; ++seed) {
    Random random(seed);
    Store store;
    FillAtRandom(&store, &random);
    kvrpcpb::Context context;
    context.add_resolved_locks(39);
    context.add_committed_locks(41);
    if (random.OneIn(5))
      context.set_isolation_level(random.OneIn(2) ? kvrpcpb::RC : kvrpcpb::RCCheckTS);
    const ScanOptions options{
        .reverse = random.OneIn(2), .single_keys = random.OneIn(2), .keys_only = random.OneIn(4)};
    const auto text = [&](std::string_view key, std::string_view value) {
      return std::string(key).append(options.keys_only ? "" : value);
    };
    server::RegionView view;
    const server::RequestHeader header;
    server::ReadTurn turn{&header};
    store.engine.TryLocalRead(header, server::ReadMode::kSnapshot, &view);

    std::deque<std::string> borders;
    std::vector<ScanRange> ranges;
    std::vector<int64_t> ids;
    for (int64_t id = random.Uniform(3); id < 40; id += random.Uniform(3)) {
      ranges.push_back({borders.emplace_back(RowKey(id))});
      for (uint64_t keys = random.OneIn(2) ? 1 : random.Between(1, 25); keys > 0; --keys)
        ids.push_back(id++);
      ranges.back().end = borders.emplace_back(RowKey(id));
    }
    if (options.reverse) std::ranges::reverse(ids);
    std::vector<std::string> expected;
    server::MvccReader reader(&view, {}, &store.reads, &turn);
    server::SnapshotRead read(&reader, context, {.ts = 50});
    for (const int64_t id : ids) {
      const std::optional<kvrpcpb::KvPair> pair = read.Get(TxnKey(RowKey(id)));
      if (pair)
        expected.push_back(pair->has_error() ? "conflict" : text(pair->key(), pair->value()));
      if (pair && pair->has_error()) break;
    }

    std::vector<std::string> actual;
    RangeScanner scanner({&view, &store.reads, &turn, &context, 50, ranges, {}}, options);
    while (!scanner.stopped()) {
      const size_t most = random.Between(1, 12);
      const std::span<const Record> records = scanner.Next(most);
      ASSERT_LE(records.size(), most) << "seed " << seed;
      for (const Record& record : records) {
        actual.push_back(text(record.key, record.value));
        ASSERT_TRUE(scanner.stopped() || (record.key < scanner.position()) != options.reverse);
      }
    }
    if (scanner.conflict()) actual.emplace_back("conflict");
    ASSERT_FALSE(scanner.failure());
    ASSERT_EQ(actual, expected) << "seed " << seed;
  }
}

class EndpointTest : public testing::Test, protected Store {
 protected:
  void Fill(int rows) {
    for (int id = 0; id < rows; ++id) Commit(id, 10, RecordType::kPut, RowValue(id, "s"));
  }
  static coprocessor::Request Query(const tipb::DAGRequest& plan, int64_t from, int64_t to) {
    coprocessor::Request request;
    request.set_tp(103);
    request.set_start_ts(20);
    request.set_data(plan.SerializeAsString());
    request.add_ranges()->set_start(RowKey(from));
    request.mutable_ranges(0)->set_end(RowKey(to));
    return request;
  }
  void Send(const coprocessor::Request& request, const server::RequestHeader& header = {}) {
    endpoint_.Run(header, request,
                  [this](coprocessor::Response reply) { replies_.push_back(reply); });
    scheduler_.RunReady();
  }
  coprocessor::Response Call(const coprocessor::Request& request) {
    Send(request);
    pool.Drain();
    return replies_.back();
  }

  const tipb::DAGRequest count_ =
      Plan({"tp: TypeStreamAgg aggregation {agg_func {tp: Count}}"}, {0});
  sim::Scheduler scheduler_;
  sim::Machine machine_{&scheduler_, "store"};
  std::unique_ptr<Executor> strand_ = machine_.NewStrand("all");
  metrics::Registry metrics_;
  server::TxnStorage storage_{{&engine, &reads, &clock, strand_.get(), &metrics_,
                               [](auto done) { std::move(done)(uint64_t{1} << 40); }}};
  std::vector<std::string> split_keys_;
  server::RegionError split_error_;
  Endpoint endpoint_{
      {&storage_, &reads, &pool, &clock, &metrics_, 0, [this](const auto&, auto keys, auto done) {
         split_keys_ = std::move(keys);
         std::move(done)({std::move(split_error_), {}});
       }}};
  std::vector<coprocessor::Response> replies_;
};

TEST_F(EndpointTest, PagesCoverEveryRowOnceInBothDirections) {
  Fill(500);
  for (const bool reverse : {false, true}) {
    tipb::DAGRequest plan = Plan({}, {0});
    plan.mutable_executors(0)->mutable_tbl_scan()->set_desc(reverse);
    coprocessor::Request request = Query(plan, 0, 500);
    const std::string whole = ReplyText(Call(request).data());
    request.set_paging_size(40);
    coprocessor::Response page = Call(request);
    std::string pages = ReplyText(page.data());
    ASSERT_TRUE(page.has_range());
    while (page.has_range()) {
      coprocessor::KeyRange* rest = request.mutable_ranges(0);
      reverse ? rest->set_end(page.range().start()) : rest->set_start(page.range().end());
      page = Call(request);
      pages += " " + ReplyText(page.data());
    }
    EXPECT_EQ(pages, whole);
  }
}

TEST_F(EndpointTest, ALockBeyondTheLimitDoesNotMatter) {
  Fill(10);
  Lock(5, 15, RecordType::kDelete, "");
  const std::string all = "tp: TypeSelection selection {conditions " + Number(1) + "}";
  EXPECT_EQ(
      ReplyText(Call(Query(Plan({all, "tp: TypeLimit limit {limit: 5}"}, {0}), 0, 10)).data()),
      "0 1 2 3 4");
  EXPECT_EQ(Call(Query(Plan({all, "tp: TypeLimit limit {limit: 6}"}, {0}), 0, 10)).locked().key(),
            RowKey(5));
}

TEST_F(EndpointTest, AShortRequestOvertakesLongOnes) {
  Fill(6000);
  Send(Query(count_, 0, 6000));
  Send(Query(count_, 1, 6000));
  Send(Query(count_, 0, 3));
  pool.Drain();
  ASSERT_EQ(replies_.size(), 3u);
  EXPECT_EQ(ReplyText(replies_[0].data()), "3");
  EXPECT_EQ(ReplyText(replies_[1].data()), "6000");
  EXPECT_EQ(replies_[2].exec_details_v2().scan_detail_v2().processed_versions(), 5999u);
  EXPECT_EQ(storage_.max_ts(), 20u);
}

TEST_F(EndpointTest, StopsAtItsDeadline) {
  Fill(6000);
  Call(Query(count_, 0, 1));
  coprocessor::Request request = Query(Plan({}, {0}), 0, 6000);
  Send(request, {.deadline = clock.Now() + std::chrono::milliseconds(4)});
  pool.Drain();
  EXPECT_EQ(replies_.back().region_error().server_is_busy().reason(), "deadline is exceeded");

  request.set_paging_size(50'000);
  Send(request, {.deadline = clock.Now() + std::chrono::milliseconds(4)});
  pool.Drain();
  EXPECT_TRUE(replies_.back().has_range());
}

TEST_F(EndpointTest, AnswersEachBatchedTaskOnItsOwn) {
  Fill(10);
  Lock(8, 15, RecordType::kDelete, "");
  coprocessor::Request request = Query(count_, 0, 2);
  for (const int64_t end : {5, 10, 2'000'000}) {
    coprocessor::StoreBatchTask* task = request.add_tasks();
    task->set_task_id(end);
    *task->mutable_ranges() = Query(count_, 2, end).ranges();
  }
  const coprocessor::Response reply = Call(request);
  EXPECT_EQ(ReplyText(reply.data()), "2");
  ASSERT_EQ(reply.batch_responses_size(), 3);
  EXPECT_EQ(ReplyText(reply.batch_responses(0).data()), "3");
  EXPECT_EQ(reply.batch_responses(1).locked().key(), RowKey(8));
  EXPECT_TRUE(reply.batch_responses(2).region_error().has_key_not_in_region());
}

TEST_F(EndpointTest, APageEndsLongBeforeTheDeadline) {
  Fill(6000);
  coprocessor::Request request = Query(count_, 0, 6000);
  request.set_paging_size(50'000);
  EXPECT_FALSE(Call(request).has_range());
  clock.tick = std::chrono::milliseconds(200);
  EXPECT_TRUE(Call(request).has_range());
}

TEST_F(EndpointTest, SplitsARegionThatDoesNotFitAReply) {
  for (int id = 0; id < 3000; ++id)
    Commit(id, 10, RecordType::kPut, RowValue(id, std::string(1000, 's')));
  endpoint_.settings().memory_limit = 256 << 10;
  for (const bool reverse : {false, true}) {
    tipb::DAGRequest plan = Plan({}, {2});
    plan.mutable_executors(0)->mutable_tbl_scan()->set_desc(reverse);
    EXPECT_TRUE(Call(Query(plan, 0, 3000)).region_error().has_epoch_not_match());
    ASSERT_EQ(split_keys_.size(), 1u);
    EXPECT_GT(split_keys_[0], TxnKey(RowKey(reverse ? 1950 : 400)).encoded);
    EXPECT_LT(split_keys_[0], TxnKey(RowKey(reverse ? 2600 : 1050)).encoded);
  }
  split_error_ = server::RegionError::FromMessage("cannot allocate ids for a split");
  EXPECT_THAT(Call(Query(Plan({}, {2}), 0, 3000)).data(), testing::HasSubstr("memory-usage-limit"));
}

TEST_F(EndpointTest, DoesNotSplitForAQueryThatFailsOnFewRows) {
  Fill(2000);
  endpoint_.settings().memory_limit = 256 << 10;
  const tipb::DAGRequest wide = Plan({}, std::vector<uint32_t>(1000, 1));
  EXPECT_EQ(ReplyText(Call(Query(wide, 0, 2000)).data()), "error 1041");
  EXPECT_TRUE(split_keys_.empty());
}

}  // namespace
}  // namespace tikv::copr
