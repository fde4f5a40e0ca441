#include "client/txn/write_buffer.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace tikv::client {
namespace {

TEST(WriteBuffer, OverlaysARangeInBothDirections) {
  WriteBuffer buffer(1 << 20);
  for (const char* key : {"a", "c", "d", "z"}) ASSERT_TRUE(buffer.Put(key, "new").ok());
  ASSERT_TRUE(buffer.Delete("e").ok());
  buffer.Lock("b", std::nullopt);
  buffer.Lock("bb", std::nullopt);
  std::vector<KeyValue> stored = {{"b", "old"}, {"c", "old"}, {"e", "old"}, {"f", "old"}};
  std::vector<KeyValue> out;
  buffer.Overlay({"b", "z"}, stored, 9, &out);
  EXPECT_EQ(out, (std::vector<KeyValue>{{"b", "old"}, {"c", "new"}, {"d", "new"}, {"f", "old"}}));
  out.clear();
  buffer.Overlay({"b", "", true}, {stored.rbegin(), stored.rend()}, 3, &out);
  EXPECT_EQ(out, (std::vector<KeyValue>{{"z", "new"}, {"f", "old"}, {"d", "new"}}));
}

TEST(WriteBuffer, AWritePastTheLimitHasNoEffect) {
  WriteBuffer buffer(WriteBuffer::kEntryBytes + 5);
  ASSERT_TRUE(buffer.Put("a", "1234").ok());
  EXPECT_EQ(ErrorOf(buffer.Put("a", "12345")), TxnError::kTooLarge);
  EXPECT_EQ(ErrorOf(buffer.Delete("b")), TxnError::kTooLarge);
  EXPECT_EQ(ErrorOf(buffer.CheckRoomFor({"b"})), TxnError::kTooLarge);
  EXPECT_TRUE(absl::IsInvalidArgument(buffer.Put("", "")));
  EXPECT_EQ(buffer.Find("a")->value, "1234");
  ASSERT_TRUE(buffer.Delete("a").ok());
  EXPECT_EQ(buffer.bytes(), WriteBuffer::kEntryBytes + 1);
}

TEST(WriteBuffer, AnInsertIsCheckedOnlyIfItWasTheFirstWrite) {
  WriteBuffer buffer(1 << 20);
  ASSERT_TRUE(buffer.Insert("a", "1").ok());
  EXPECT_EQ(ErrorOf(buffer.Insert("a", "2")), TxnError::kKeyExists);
  ASSERT_TRUE(buffer.Put("a", "3").ok());
  ASSERT_TRUE(buffer.Delete("b").ok());
  ASSERT_TRUE(buffer.Insert("b", "4").ok());
  const std::vector<Mutation> mutations = buffer.TakeMutations(KeyCodec::ForTransactions(0x010203));
  EXPECT_EQ(mutations.at(0).key, std::string("x\1\2\3") + "a");
  EXPECT_EQ(mutations.at(0).op, kvrpcpb::Insert);
  EXPECT_EQ(mutations.at(1).op, kvrpcpb::Put);

  ASSERT_TRUE(buffer.Insert("c", "5").ok());
  buffer.Lock("c", HeldLock{.key_exists = true});
  EXPECT_EQ(ErrorOf(buffer.InsertsToCheck().status()), TxnError::kKeyExists);
}

}  // namespace
}  // namespace tikv::client
