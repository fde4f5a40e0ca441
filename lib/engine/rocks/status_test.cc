#include "lib/engine/rocks/status.h"

#include <gtest/gtest.h>
#include <rocksdb/status.h>

namespace tikv::engine {
namespace {

TEST(FromRocksTest, ReportsACompactionThatDoesNotFitAsAFullDisk) {
  EXPECT_EQ(FromRocks(rocksdb::Status::CompactionTooLarge(), "compact"),
            absl::ResourceExhaustedError(
                "rocksdb compact: the disk has too little free space for the result"));
}

}  // namespace
}  // namespace tikv::engine
