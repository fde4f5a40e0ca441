#include "server/codec/records.h"

#include <gtest/gtest.h>

#include "lib/base/bytes.h"
#include "server/codec/timestamp.h"
#include "server/codec/write_view.h"

namespace tikv::server {
namespace {

TEST(LockRecord, HasTheDocumentedBytes) {
  const LockRecord lock{RecordType::kPut, "pk", 300, 5, "x", 1, 2, 3, true, {"s"}};
  EXPECT_EQ(Hex(lock.Encode()),
            "5004706BAC0205760178"
            "660000000000000001740000000000000002630000000000000003"
            "61010273");
  EXPECT_EQ(LockRecord::Decode(lock.Encode() + "?later"), lock);
}

// Stores of format version 1 stop at the tag, so it must follow all fields that they know.
TEST(LockRecord, TheGenerationComesLast) {
  LockRecord lock{RecordType::kPut, "pk", 300, 5, "x", 1, 2, 3, true, {"s"}};
  const std::string without = lock.Encode();
  lock.generation = 9;
  EXPECT_EQ(Hex(lock.Encode()), Hex(without) + "670000000000000009");
  EXPECT_EQ(LockRecord::Decode(lock.Encode()), lock);
}

TEST(LockRecord, ASharedLockHasTheDocumentedBytes) {
  LockRecord lock{.type = RecordType::kShared};
  lock.holders = {
      {.type = RecordType::kLock, .primary = "a", .start_ts = 7, .shared = true},
      {.type = RecordType::kPessimistic, .primary = "b", .start_ts = 8, .shared = true}};
  EXPECT_EQ(Hex(lock.Encode()), "4868020A4C026107000A5302620800");
  lock.shrink_only = true;
  EXPECT_EQ(Hex(lock.Encode()), "48690168020A4C026107000A5302620800");
  EXPECT_EQ(LockRecord::Decode(lock.Encode() + "?later"), lock);
  EXPECT_EQ(lock.HeldBy(8), &lock.holders[1]);
  EXPECT_EQ(lock.HeldBy(0), nullptr);
}

TEST(LockRecord, ADamagedSharedLockDoesNotDecode) {
  for (const char* hex : {"48", "4869", "486800", "4868020A4C02610700", "4868010A5002610700",
                          "486801104868010A4C026107", "4868FFFFFFFF0F"}) {
    EXPECT_FALSE(LockRecord::Decode(*Unhex(hex))) << hex;
  }
}

TEST(LockRecord, DamageIsTold) {
  for (const char* hex :
       {"", "52000101", "500470", "50000101760278", "500001016600", "5000010161FFFFFFFF0F"}) {
    EXPECT_FALSE(LockRecord::Decode(*Unhex(hex))) << hex;
  }
}

TEST(LockRecord, PeekFindsTheTransaction) {
  LockRecord lock{.type = RecordType::kDelete, .primary = "p", .start_ts = uint64_t{1} << 58};
  EXPECT_EQ(LockRecord::Peek(lock.Encode()), (LockSummary{lock.txn(), true}));
  EXPECT_EQ(LockRecord::Peek(lock.Encode().substr(0, 5)), std::nullopt);
  EXPECT_EQ(LockRecord::Peek(""), std::nullopt);
  lock.type = RecordType::kPessimistic;
  EXPECT_EQ(LockRecord::Peek(lock.Encode()), (LockSummary{lock.txn(), false}));
  const LockRecord shared{.type = RecordType::kShared, .holders = {lock}, .shrink_only = true};
  EXPECT_EQ(LockRecord::Peek(shared.Encode()), (LockSummary{lock.txn(), false}));
}

// Older releases stop reading at a tag that they do not know.
TEST(LockRecord, TheCommitFloorComesLast) {
  LockRecord lock{.primary = "p", .start_ts = 5, .generation = 1, .txn_source = 2};
  const std::string without = lock.Encode();
  lock.commit_floor = 9;
  EXPECT_EQ(lock.Encode(), without + std::string("m\0\0\0\0\0\0\0\x09", 9));
  EXPECT_EQ(LockRecord::Decode(lock.Encode()), lock);
}

TEST(LockRecord, TheLongestLifeEndsOnlyAtTheEndOfTime) {
  const LockRecord lock{.start_ts = uint64_t{1} << 58, .ttl_ms = UINT64_MAX};
  EXPECT_FALSE(lock.ExpiredAt(0));
  EXPECT_FALSE(lock.ExpiredAt(kMaxTimestamp - 1));
  EXPECT_TRUE(lock.ExpiredAt(kMaxTimestamp));
}

TEST(WriteRecord, HasTheDocumentedBytes) {
  EXPECT_EQ(Hex(WriteRecord::Rollback(7, true).Encode()), "5207760170");
  const WriteRecord write{RecordType::kPut, 7, "", true};
  EXPECT_EQ(Hex(write.Encode()), "5007760052");
  EXPECT_EQ(WriteRecord::Decode(write.Encode()), write);
  EXPECT_FALSE(WriteRecord::Decode("S\x07"));
}

TEST(WriteView, ReadsTimestampsOfEveryLength) {
  for (uint64_t ts = 0x5a3c96e1d2b4870f; ts > 0; ts >>= 1) {
    const std::string bytes = WriteRecord{RecordType::kPut, ts, "a short value"}.Encode();
    WriteView view;
    ASSERT_TRUE(view.ReadChange(bytes));
    EXPECT_EQ(view.start_ts, ts);
    EXPECT_EQ(view.short_value, "a short value");
    EXPECT_FALSE(view.ReadChange(bytes.substr(0, bytes.size() - 1)));
  }
}

// Stores that do not know the hint stop at its tag, so it must follow all fields that they know.
TEST(WriteRecord, TheLastChangeComesLast) {
  WriteRecord write{.type = RecordType::kLock, .start_ts = 7, .overlapped_rollback = true};
  const std::string without = write.Encode();
  EXPECT_EQ(WriteRecord::Decode(without + "?later"), write);
  write.last_change = {.commit_ts = 5, .distance = 300};
  EXPECT_EQ(Hex(write.Encode()), Hex(without) + "6C0000000000000005AC02");
  EXPECT_EQ(WriteRecord::Decode(write.Encode()), write);
  EXPECT_FALSE(WriteRecord::Decode(without + "l123"));
}

TEST(LockRecordTest, ItsFloorCanBeReadAlone) {
  LockRecord lock{.primary = "p", .start_ts = 5, .ttl_ms = 3'000};
  EXPECT_EQ(LockRecord::PeekFloor(lock.Encode()), 0U);
  lock.commit_floor = 77;
  EXPECT_EQ(LockRecord::PeekFloor(lock.Encode()), 77U);
  lock.short_value = "m12345678";
  lock.for_update_ts = lock.txn_size = lock.min_commit_ts = lock.generation = lock.txn_source = 9;
  lock.async_commit = true;
  lock.secondaries = {"a", "m"};
  const std::string bytes = lock.Encode();
  EXPECT_EQ(LockRecord::PeekFloor(bytes), 77U);
  for (size_t size = 0; size < bytes.size(); ++size) {
    EXPECT_EQ(LockRecord::PeekFloor(bytes.substr(0, size)), 0U);
  }
}

}  // namespace

}  // namespace tikv::server
