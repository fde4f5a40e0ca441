#include "e2e/sim/checkers/list_append.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "e2e/sim/checkers/list_append_text.h"

namespace tikv::sim {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

using Lines = std::vector<std::string>;

std::vector<ListTxn> ParseHistory(const Lines& lines) {
  std::vector<ListTxn> history;
  for (const std::string& line : lines) history.push_back(ParseListTxn(line).value());
  return history;
}

// Transactions that all overlap in time, so that only their data orders them.
ListAppendReport CheckConcurrent(Lines lines) {
  for (size_t i = 0; i < lines.size(); ++i) lines[i] = std::to_string(i + 1) + " 0 9 " + lines[i];
  return CheckListAppend(ParseHistory(lines));
}

std::vector<Anomaly> AnomaliesOf(const ListAppendReport& report) {
  std::vector<Anomaly> anomalies;
  for (const auto& finding : report.findings) anomalies.push_back(finding.anomaly);
  return anomalies;
}

void ExpectAnomaly(const ListAppendReport& report, Anomaly anomaly, const char* words) {
  EXPECT_THAT(AnomaliesOf(report), ElementsAre(anomaly)) << report.ToStatus();
  EXPECT_TRUE(IsViolation(report.ToStatus()));
  EXPECT_THAT(std::string(report.ToStatus().message()), HasSubstr(words));
}

TEST(ListAppend, AcceptsAndCountsASerialHistory) {
  const ListAppendReport report = CheckListAppend(ParseHistory({
      "1 1 2 committed optimistic r:1: a:1:1 r:1:1 a:1:2",
      "2 3 4 failed optimistic r:1:1,2 a:1:3 r:1:1,2,3",
      "3 5 6 unknown pessimistic l:1:1,2 a:1:4",
      "4 7 8 unknown optimistic r:1:1,2,4 a:1:5",
      "5 9 10 committed optimistic r:1:1,2,4 # a comment",
  }));
  EXPECT_TRUE(report.ToStatus().ok()) << report.ToStatus();
  EXPECT_EQ(report.committed, 2);
  EXPECT_EQ(report.failed, 1);
  EXPECT_EQ(report.unknown, 2);
  EXPECT_EQ(report.unknown_committed, 1);
  EXPECT_EQ(report.dependencies, 6);
}

TEST(ListAppend, FindsListsThatCannotExist) {
  ExpectAnomaly(CheckConcurrent({"committed optimistic a:1:1", "committed optimistic a:1:2",
                                 "committed optimistic r:1:1,2", "failed optimistic r:1:2"}),
                Anomaly::kIncompatibleOrder, "T4 read a list that begins with [2], and T3");
  ExpectAnomaly(CheckConcurrent({"committed optimistic a:1:1", "committed optimistic r:1:1,1"}),
                Anomaly::kDuplicate, "T2 read 1 twice");
  ExpectAnomaly(CheckConcurrent({"committed optimistic a:1:1", "failed optimistic a:1:1"}),
                Anomaly::kDuplicate, "the workload must not");
  ExpectAnomaly(CheckConcurrent({"committed optimistic a:2:7", "committed optimistic r:1:7"}),
                Anomaly::kGarbage, "key 1: T2 read 7, which nobody appended");
}

TEST(ListAppend, FindsInternalInconsistency) {
  ExpectAnomaly(CheckConcurrent({"committed optimistic a:1:1 r:1:"}), Anomaly::kInternal,
                "T1 appended [1] and then read []");
  for (const char* reader : {"failed optimistic r:1: r:1:1", "committed optimistic r:1: l:1:1",
                             "committed pessimistic l:1: l:1:1"}) {
    ExpectAnomaly(CheckConcurrent({"committed optimistic a:1:1", reader}), Anomaly::kInternal,
                  "T2 saw 0 elements of other transactions, and later 1");
  }
  ExpectAnomaly(
      CheckConcurrent({"committed optimistic a:1:1 a:1:2", "committed optimistic r:1:2,1"}),
      Anomaly::kInternal, "the previous append of T1");
}

TEST(ListAppend, FindsAbortedAndIntermediateReads) {
  ExpectAnomaly(CheckConcurrent({"failed optimistic a:1:1", "failed pessimistic l:1:1"}),
                Anomaly::kG1a, "T2 read 1 of T1, which failed");
  const ListAppendReport report =
      CheckConcurrent({"committed optimistic a:1:1 a:1:2", "committed optimistic r:1:1"});
  EXPECT_THAT(AnomaliesOf(report), ElementsAre(Anomaly::kG1b, Anomaly::kGSingle));
}

TEST(ListAppend, FindsLostUpdatesThatNobodyRead) {
  ExpectAnomaly(
      CheckConcurrent({"committed optimistic r:1: a:1:1", "committed pessimistic l:1: a:1:2"}),
      Anomaly::kLostUpdate, "T2 appended 2 to [] and committed, but 1 of T1");
}

TEST(ListAppend, FindsCyclesWithoutAntiDependencies) {
  ExpectAnomaly(
      CheckConcurrent({"committed pessimistic a:1:1 a:2:1", "committed pessimistic a:1:2 a:2:2",
                       "committed optimistic r:1:1,2 r:2:2,1"}),
      Anomaly::kG0, "T1 appended 1 to key 1 and T2 appended after it");
  ExpectAnomaly(
      CheckConcurrent({"committed optimistic a:1:1 r:2:1", "committed optimistic a:2:1 r:1:1"}),
      Anomaly::kG1c, "T2 appended 1 to key 2 and T1 read it");
  ExpectAnomaly(CheckConcurrent({"committed pessimistic l:1:1 r:2: a:2:1",
                                 "committed pessimistic a:1:1 l:2:1"}),
                Anomaly::kG1c, "read it");
}

TEST(ListAppend, FindsATornCommitWhateverTheOutcomes) {
  for (const char* writer : {"committed optimistic a:1:1 a:2:1", "unknown optimistic a:1:1 a:2:1",
                             "unknown optimistic r:1: a:1:1 r:2: a:2:1"}) {
    ExpectAnomaly(CheckConcurrent({writer, "failed optimistic r:1:1 r:2:"}), Anomaly::kGSingle,
                  "T2 read key 2 without");
  }
}

TEST(ListAppend, FindsALongFork) {
  ExpectAnomaly(
      CheckConcurrent({"committed optimistic a:1:1", "committed optimistic a:2:1",
                       "committed optimistic r:1:1 r:2:", "committed optimistic r:1: r:2:1"}),
      Anomaly::kGNonadjacent, "T4 read key 1 without 1 of T1");
}

TEST(ListAppend, AllowsWriteSkewUnlessTheReadsLock) {
  for (const std::string mode : {"committed optimistic", "committed pessimistic"}) {
    const ListAppendReport skew =
        CheckConcurrent({mode + " r:1: l:2: a:2:1", mode + " r:2: l:1: a:1:1"});
    EXPECT_THAT(AnomaliesOf(skew), IsEmpty());
    EXPECT_EQ(skew.write_skews, 1);
    ExpectAnomaly(CheckConcurrent({mode + " l:1: l:2: a:2:1", mode + " l:2: l:1: a:1:1"}),
                  Anomaly::kG2Item, "T1 locked and read key 1 without 1 of T2");
  }
}

TEST(ListAppend, LetsOnlyPessimisticLocksSeePastTheSnapshot) {
  const std::string writer = "committed optimistic a:1:1 a:2:1";
  EXPECT_THAT(AnomaliesOf(CheckConcurrent(
                  {writer, "committed pessimistic r:1: l:1:1 r:1: a:1:2 r:1:1,2 r:2:"})),
              IsEmpty());
  ExpectAnomaly(CheckConcurrent({writer, "committed optimistic l:1:1 a:1:2 r:2:"}),
                Anomaly::kGSingle, "T2 read key 2");
  // Its snapshot must still be one, and its locks must not see less than the snapshot.
  for (const char* reader : {"committed pessimistic r:1:1 r:2:", "failed pessimistic r:1:1 l:2:",
                             "committed pessimistic l:2: l:1:1"}) {
    ExpectAnomaly(CheckConcurrent({writer, reader}), Anomaly::kGSingle, "read key 2");
  }
  EXPECT_THAT(AnomaliesOf(CheckConcurrent({writer, "failed pessimistic l:2: l:1:1"})), IsEmpty());
}

TEST(ListAppend, FindsAStaleReadOnlyInRealTime) {
  const std::vector<ListTxn> stale =
      ParseHistory({"1 1 2 committed optimistic a:1:1", "2 3 4 committed optimistic r:1:"});
  ExpectAnomaly(CheckListAppend(stale), Anomaly::kGSingle, "T1 finished before T2 began");
  std::vector<ListTxn> history = stale;
  history[1].real_time = false;
  EXPECT_THAT(AnomaliesOf(CheckListAppend(history)), IsEmpty());
  history = stale;
  history[1].call = history[0].done;
  EXPECT_THAT(AnomaliesOf(CheckListAppend(history)), IsEmpty());
  history = stale;
  history[0].outcome = ListTxn::kUnknown;  // It may commit late.
  history.push_back(ParseListTxn("3 5 6 committed optimistic r:1:1").value());
  EXPECT_THAT(AnomaliesOf(CheckListAppend(history)), IsEmpty());
}

TEST(ListAppend, ShortensTheExplanationOfALongCycle) {
  constexpr uint64_t kTxns = 20'000;
  ListAppendChecker checker;
  for (uint64_t n = 1; n <= kTxns; ++n) {
    ListTxn txn = {
        .id = n, .call = static_cast<Stamp>(2 * n), .done = static_cast<Stamp>(2 * n + 1)};
    txn.ops = {ListTxnOp::Append(n, 1)};
    if (n > 1) txn.ops.push_back(ListTxnOp::Read(n - 1, {1}));
    if (n == kTxns) txn.ops.push_back(ListTxnOp::Read(1, {}));
    checker.Add(txn);
  }
  // The cycle without real time is preferred, and it is as long as the history.
  ExpectAnomaly(checker.Finish(), Anomaly::kGSingle, "and 19988 more steps");
}

TEST(ListAppend, RejectsMalformedLines) {
  for (const char* line :
       {"", "1 2", "1 3 2 committed optimistic", "1 2 3 done optimistic", "1 2 3 failed",
        "1 2 3 failed optimistic r:1", "1 2 3 failed optimistic a:1:", "x 2 3 failed optimistic",
        "1 2 3 failed optimistic w:1:1", "1 2 3 failed optimistic r:1:1,,2"}) {
    EXPECT_EQ(ParseListTxn(line).status().code(), absl::StatusCode::kInvalidArgument) << line;
  }
}

}  // namespace
}  // namespace tikv::sim
