#include <fmt/core.h>

#include "lib/env/random.h"
#include "server/storage/testing/txn_storage_fixture.h"

namespace tikv::server::txn_testing {
namespace {

class ScanTest : public TxnStorageTest {
 protected:
  static constexpr int kKeys = 40;
  static constexpr uint64_t kReadTs = 100;

  static std::string KeyOf(uint64_t i) { return fmt::format("k{:02}", i); }

  // Old and new versions, short and long, and a lock whose transaction may have committed.
  void Populate(Random* random) {
    const std::vector<std::string> values = {"", "short", std::string(300, 'l')};
    for (int i = 0; i < kKeys; ++i) {
      for (const uint64_t ts : {11, 21, 201}) {
        if (random->Uniform(2) == 0) Write(ts, KeyOf(i), values[random->Uniform(3)]);
      }
      if (random->Uniform(3) != 0) continue;
      Call<PrewriteResponse>(Puts(50 + random->Uniform(3), {KeyOf(i)}, values[random->Uniform(3)]));
    }
  }

  static std::string Describe(const KvPair& pair) {
    return pair.key() + "=" + pair.value() + pair.error().ShortDebugString();
  }

  // The same scan, made of gets.
  std::vector<std::string> Expected(const ScanRequest& scan, uint64_t from, uint64_t to) {
    BatchGetRequest request;
    *request.mutable_context() = scan.context();
    request.set_version(kReadTs);
    for (uint64_t i = from; i < to; ++i)
      request.add_keys(KeyOf(scan.reverse() ? to - 1 - i + from : i));
    const auto response = Call<BatchGetResponse>(request);
    std::vector<std::string> pairs;
    for (const KvPair& pair : response.pairs()) {
      if (pairs.size() < scan.limit()) pairs.push_back(Describe(pair));
    }
    return pairs;
  }
};

TEST_F(ScanTest, ReturnsWhatGetsReturn) {
  Random random(1, "scan");
  Populate(&random);
  for (int round = 0; round < 400; ++round) {
    const uint64_t from = random.Uniform(kKeys);
    const uint64_t to = from + 1 + random.Uniform(kKeys - from);
    ScanRequest request;
    request.set_version(kReadTs);
    request.set_limit(1 + random.Uniform(kKeys / 2));
    request.set_reverse(random.Uniform(2) == 0);
    request.set_start_key(KeyOf(request.reverse() ? to : from));
    request.set_end_key(KeyOf(request.reverse() ? from : to));
    request.mutable_context()->set_isolation_level(static_cast<IsolationLevel>(random.Uniform(3)));
    request.mutable_context()->add_resolved_locks(50);
    request.mutable_context()->add_committed_locks(51);
    const auto response = Call<ScanResponse>(request);
    std::vector<std::string> pairs;
    for (const KvPair& pair : response.pairs()) pairs.push_back(Describe(pair));
    ASSERT_EQ(pairs, Expected(request, from, to)) << request.ShortDebugString();
  }
}

}  // namespace
}  // namespace tikv::server::txn_testing
