#include "server/service/scan_mvcc.h"

#include <fmt/core.h>
#include <gtest/gtest.h>

#include <future>

#include "lib/base/check.h"
#include "lib/base/memcomparable.h"
#include "lib/engine/mem/mem_engine.h"
#include "lib/env/posix/thread_executor.h"
#include "lib/rpc/channel.h"
#include "server/codec/keys.h"
#include "server/codec/records.h"
#include "server/codec/timestamp.h"

namespace tikv::server {
namespace {

class ScanMvccTest : public testing::Test {
 protected:
  static std::string EngineKey(std::string_view key, uint64_t ts = 0) {
    std::string out = DataKey(EncodeMemcomparable(key));
    if (ts != 0) AppendTimestamp(&out, ts);
    return out;
  }
  void Store(engine::Cf cf, const std::string& key, const std::string& value) {
    engine::WriteBatch batch;
    batch.Put(cf, key, value);
    CHECK_OK(engine_->Write(&batch));
  }

  const std::unique_ptr<engine::KvEngine> engine_ = engine::NewMemEngine(nullptr);
};

TEST_F(ScanMvccTest, JoinsTheFamiliesAndSkipsRawData) {
  Store(engine::Cf::kWrite, DataKey("a raw key"), "raw");
  Store(engine::Cf::kWrite, EngineKey("b", 11), WriteRecord{.start_ts = 10}.Encode());
  Store(engine::Cf::kDefault, EngineKey("b", 10), "long value");
  Store(engine::Cf::kWrite, EngineKey("b", 20), WriteRecord::Rollback(20, false).Encode());
  Store(engine::Cf::kLock, EngineKey("b"), LockRecord{.primary = "c", .start_ts = 30}.Encode());
  Store(engine::Cf::kLock, EngineKey("c"), LockRecord{.primary = "c", .start_ts = 30}.Encode());

  const absl::StatusOr<MvccPage> page = ReadMvccPage(*engine_, "", "", 1);
  ASSERT_EQ(page->keys.size(), 1u);
  EXPECT_EQ(page->keys[0].key(), EngineKey("b"));
  const kvrpcpb::MvccInfo& info = page->keys[0].info();
  EXPECT_EQ(info.lock().primary(), "c");
  EXPECT_EQ(info.writes().at(0).type(), kvrpcpb::Rollback);
  EXPECT_EQ(info.writes().at(1).commit_ts(), 11u);
  EXPECT_EQ(info.values().at(0).value(), "long value");
  EXPECT_EQ(page->resume_at, EngineKey("c"));
  EXPECT_EQ(ReadMvccPage(*engine_, "", EngineKey("c"), 9)->resume_at, std::nullopt);
}

TEST_F(ScanMvccTest, ReportsBadBoundsAndDamage) {
  EXPECT_TRUE(absl::IsInvalidArgument(ReadMvccPage(*engine_, "user key", "", 1).status()));
  EXPECT_TRUE(ReadMvccPage(*engine_, "zb", "za", 1)->keys.empty());
  Store(engine::Cf::kLock, EngineKey("a"), "?");
  EXPECT_TRUE(absl::IsDataLoss(ReadMvccPage(*engine_, "", "", 1).status()));
}

TEST_F(ScanMvccTest, StreamsManyPagesUpToTheLimit) {
  struct Counter : rpc::ClientStreamHandler {
    void OnMessage(std::string_view) override { ++messages; }
    void OnClosed(const absl::Status& status) override {
      end.set_value(status.ok() ? messages : -1);
    }
    int messages = 0;
    std::promise<int> end;
  };
  for (int i = 0; i < 30; ++i) {
    Store(engine::Cf::kWrite, EngineKey(std::to_string(i), 2), WriteRecord{.start_ts = 1}.Encode());
    Store(engine::Cf::kDefault, EngineKey(std::to_string(i), 1), std::string(300 << 10, 'v'));
  }
  ThreadPool background({.name = "scan"});
  rpc::Server server({.loops = 1});
  RegisterScanMvcc(&server, engine_.get(), &background);
  rpc::GrpcChannelPool channels;
  auto counter = std::make_unique<Counter>();
  std::future<int> received = counter->end.get_future();
  const auto stream = channels.Get(fmt::format("127.0.0.1:{}", *server.Listen("127.0.0.1:0")))
                          ->OpenStream("/debugpb.Debug/ScanMvcc", {}, std::move(counter));
  debugpb::ScanMvccRequest request;
  request.set_limit(25);
  stream->Send(request.SerializeAsString());
  stream->HalfClose();
  EXPECT_EQ(received.get(), 25);
  server.Stop();
}

}  // namespace
}  // namespace tikv::server
