#include "server/coprocessor/exec/query.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "lib/base/status.h"
#include "lib/sim/manual_clock.h"
#include "server/coprocessor/exec/testing.h"
#include "server/coprocessor/expr/signature.h"
#include "server/coprocessor/types/sql_mode.h"

namespace tikv::copr {
namespace {

using testing::HasSubstr;
using testing::StartsWith;

class QueryTest : public testing::Test {
 protected:
  void Insert(std::optional<int64_t> n, std::string_view s) {
    pairs_.emplace_back(RowKey(pairs_.size()), RowValue(n, s));
  }
  void InsertFiveRows() {
    Insert(20, "a");
    Insert(10, "A ");
    Insert(std::nullopt, "b");
    Insert(10, "b");
    Insert(30, "c");
  }

  // The reply as text, after checking that the size of the batches does not matter.
  std::string Run(const tipb::DAGRequest& plan) {
    std::string text = RunInBatchesOf(kMaxBatchRows, plan.SerializeAsString());
    for (const size_t rows : {1, 2})
      EXPECT_EQ(RunInBatchesOf(rows, plan.SerializeAsString()), text);
    return text;
  }

  std::string RunInBatchesOf(size_t most, const std::string& plan) {
    const auto made = MakeQueryHandler(plan, options_);
    if (!made.ok()) return fmt::format("refused: {}", Message(made.status()));
    Handler& handler = **made;
    for (consumed_ = 0; consumed_ < pairs_.size() && !handler.done() && !handler.page_full();) {
      std::vector<Record> records;
      const size_t end =
          std::min(pairs_.size(), consumed_ + std::min(most, handler.NextBatchRows()));
      for (; consumed_ < end; ++consumed_)
        records.push_back({pairs_[consumed_].first, pairs_[consumed_].second});
      handler.Consume(records);
    }
    reply_ = handler.Finish({}).value();
    return ReplyText(reply_);
  }

  sim::ManualClock clock_;
  HandlerOptions options_{&clock_};
  std::vector<std::pair<std::string, std::string>> pairs_;
  size_t consumed_ = 0;
  std::string reply_;
};

std::string Where(const std::string& condition) {
  return "tp: TypeSelection selection {conditions " + condition + "}";
}
std::string GroupBy(std::string_view kind, int column, const std::vector<std::string>& functions) {
  std::string text = fmt::format("tp: {} aggregation {{group_by {}", kind, Ref(column));
  for (const std::string& function : functions) text += " agg_func " + function;
  return text + "}";
}
std::string Top(uint64_t limit, int column, std::string_view more = "") {
  return fmt::format("tp: TypeTopN topN {{limit: {} order_by {{expr {} desc: true}} {}}}", limit,
                     Ref(column), more);
}

TEST(Signatures, AreExactlyThoseOfTheProtocol) {
  const auto* declared = tipb::ScalarFuncSig_descriptor();
  for (int i = 1; i < declared->value_count(); ++i) {
    EXPECT_NE(FindSignature(declared->value(i)->name()), nullptr) << declared->value(i)->name();
  }
  EXPECT_EQ(AllSignatures().size() + 1, static_cast<size_t>(declared->value_count()));
}

TEST_F(QueryTest, FiltersProjectsAndLimits) {
  InsertFiveRows();
  const std::string large = Where(Function("GTInt", {Ref(1), Number(10)}));
  EXPECT_EQ(Run(Plan({large}, {2, 0})), "a 0 c 4");
  EXPECT_EQ(Run(Plan({large, "tp: TypeProjection Projection {exprs " +
                                 Function("PlusInt", {Ref(0), Ref(1)}) + "}"},
                     {0})),
            "20 34");
  EXPECT_EQ(Run(Plan({"tp: TypeLimit limit {limit: 3}"}, {1})), "20 10 NULL");
  EXPECT_EQ(consumed_, 3u);
  EXPECT_EQ(Run(Plan({"tp: TypeLimit limit {limit: 1 partition_by {expr " + Ref(2) + "}}"}, {0})),
            "0 2 4");
  EXPECT_EQ(Run(Plan({"tp: TypeLimit limit {limit: 3 truncate_key_expr " + Ref(2) + "}"}, {0})),
            "0 1 2 3");
}

TEST_F(QueryTest, GroupsByCollation) {
  InsertFiveRows();
  const std::vector<std::string> functions = {
      Apply("tp: Avg", {Ref(1)}, 246), Apply("tp: Min", {Ref(1)}), Apply("tp: First", {Ref(1)}),
      Apply("tp: Agg_BitOr", {Ref(1)})};
  for (const std::string_view kind : {"TypeAggregation", "TypeStreamAgg"}) {
    EXPECT_EQ(Run(Plan({GroupBy(kind, 2, functions)}, {5, 0, 1, 2, 3, 4})),
              "a 2 30 10 20 30 b 1 10 10 NULL 10 c 1 30 30 30 30");
  }
  EXPECT_EQ(Run(Plan({GroupBy("TypeAggregation", 1, {Apply("tp: Count", {Number(1)})})}, {1, 0})),
            "20 1 10 2 NULL 1 30 1");
}

TEST_F(QueryTest, KeepsTheTopRows) {
  InsertFiveRows();
  EXPECT_EQ(Run(Plan({Top(2, 1)}, {1, 2})), "30 c 20 a");
  EXPECT_EQ(Run(Plan({Top(9, 1)}, {1})), "30 20 10 10 NULL");
  EXPECT_EQ(Run(Plan({Top(1, 1, "partition_by {expr " + Ref(2) + "}")}, {0})), "0 3 4");
  EXPECT_EQ(Run(Plan({Top(0, 1)}, {0})), "");
}

TEST_F(QueryTest, ReadsRowFormat1AndDefaults) {
  pairs_.emplace_back(RowKey(0), std::string("\x08\x06\x02\x02x\x08\x04\x08\x0e"));
  pairs_.emplace_back(RowKey(1), std::string(kNullDatum));
  tipb::DAGRequest plan = Plan({}, {1, 2});
  plan.mutable_executors(0)->mutable_tbl_scan()->mutable_columns(1)->set_default_val("\x08\x54");
  EXPECT_EQ(Run(plan), "7 x 42 NULL");
}

TEST_F(QueryTest, ADamagedRowFailsOnlyTheQueriesThatReadItsColumns) {
  InsertFiveRows();
  pairs_[3].second.pop_back();
  EXPECT_EQ(Run(Plan({}, {2})), "error 1105");
  EXPECT_EQ(Run(Plan({Where(Function("LTInt", {Ref(0), Number(2)}))}, {2})), "a A ");
}

TEST_F(QueryTest, EncodesChunksAndSummaries) {
  InsertFiveRows();
  tipb::DAGRequest plan = Plan({Where(Function("EQInt", {Ref(0), Number(2)}))}, {1, 2});
  plan.set_encode_type(tipb::TypeChunk);
  plan.set_collect_execution_summaries(true);
  const auto handler = MakeQueryHandler(plan.SerializeAsString(), options_);
  std::vector<Record> records;
  for (const auto& pair : pairs_) records.push_back({pair.first, pair.second});
  (*handler)->Consume(records);
  tipb::SelectResponse reply;
  ASSERT_TRUE(reply.ParseFromString((*handler)->Finish({}).value()));
  EXPECT_EQ(Hex(reply.chunks(0).rows_data()),
            "01000000"
            "01000000"
            "00"
            "0000000000000000"
            "01000000"
            "00000000"
            "0000000000000000"
            "0100000000000000"
            "62");
  EXPECT_EQ(reply.execution_summaries(0).num_produced_rows(), 5u);
  EXPECT_EQ(reply.execution_summaries(1).num_produced_rows(), 1u);
}

TEST_F(QueryTest, RefusesMalformedPlans) {
  EXPECT_THAT(Run(Plan({}, {3})), HasSubstr("output column 3 of 3"));
  EXPECT_THAT(Run(Plan({Where(Ref(3))}, {0})), HasSubstr("column 3 of 3"));
  EXPECT_THAT(Run(Plan({Where(Function("EQInt", {Ref(0), Ref(2)}))}, {0})),
              HasSubstr("wrong type"));
  EXPECT_THAT(Run(Plan({"tp: TypeJoin"}, {0})), HasSubstr("TypeJoin is not supported"));
  EXPECT_THAT(Run(Plan({GroupBy("TypeAggregation", 0, {Apply("tp: GroupConcat", {Ref(2)})})}, {0})),
              HasSubstr("GroupConcat is not supported"));

  tipb::DAGRequest plan = Plan({Where("{tp: ScalarFunc}")}, {0});
  tipb::Expr* expr = plan.mutable_executors(1)->mutable_selection()->mutable_conditions(0);
  expr->mutable_unknown_fields()->AddVarint(tipb::Expr::kSigFieldNumber, 7043);
  EXPECT_THAT(Run(plan), HasSubstr("signature 7043 is not supported"));

  plan = Plan({}, {0});
  for (const char* zone : {"../../etc/passwd", "/dev/zero", "Mars/Olympus"}) {
    plan.set_time_zone_name(zone);
    EXPECT_THAT(Run(plan), HasSubstr("time zone"));
  }
}

TEST_F(QueryTest, LimitsNesting) {
  Insert(1, "a");
  const auto negated = [&](int times) {
    tipb::DAGRequest plan = Plan({Where("{}")}, {0});
    tipb::Expr* expr = plan.mutable_executors(1)->mutable_selection()->mutable_conditions(0);
    for (int i = 0; i < times; ++i, expr = expr->add_children()) {
      expr->set_tp(tipb::ScalarFunc);
      expr->set_sig(tipb::IntIsFalse);
      expr->mutable_field_type()->set_tp(8);
    }
    return Run(plan);
  };
  EXPECT_EQ(negated(990), "0");
  EXPECT_THAT(negated(1001), HasSubstr("more than 1000 levels"));
}

TEST_F(QueryTest, StopsWithinABatchAtItsDeadline) {
  InsertFiveRows();
  options_.deadline = clock_.Now();
  EXPECT_EQ(Run(Plan({Where(Function("Length", {Ref(2)}))}, {0})), "error 3024");
}

TEST_F(QueryTest, AForgivenErrorAffectsOnlyItsRow) {
  Insert(INT64_MAX, "a");
  Insert(1, "b");
  const auto hour_is_null = [](const std::string& duration) {
    return Where(Function("IntIsNull", {Function("Hour", {duration})}));
  };
  const std::string sum =
      Function("PlusInt", {Function("PlusInt", {Ref(1), Number(1)}), Function("Length", {Ref(2)})});
  EXPECT_EQ(Run(Plan({hour_is_null(Function("CastIntAsDuration", {sum}, 11))}, {0, 2})), "0 a");

  const std::string bad_pattern = "{tp: String val: '('}";
  const std::string found = Function("RegexpSubstrSig", {Ref(2), bad_pattern}, 253);
  EXPECT_EQ(Run(Plan({hour_is_null(Function("CastStringAsDuration", {found}, 11))}, {0})), "0 1");
}

TEST_F(QueryTest, LimitsMemory) {
  options_.memory_limit = options_.reply_limit = 256 << 10;
  for (int i = 0; i < 3000; ++i) Insert(i, std::to_string(i) + std::string(100, 'x'));
  const auto run = [&](const tipb::DAGRequest& plan) {
    return RunInBatchesOf(64, plan.SerializeAsString());
  };
  const tipb::DAGRequest groups =
      Plan({GroupBy("TypeAggregation", 2, {Apply("tp: Count", {})})}, {0});
  EXPECT_EQ(run(groups), "error 1041");
  EXPECT_EQ(run(Plan({Top(UINT64_MAX, 1)}, {0})), "error 1041");
  EXPECT_EQ(run(Plan({}, {2})), "error 1041");
  EXPECT_EQ(
      run(Plan({Where(Function("Length", {Function("Space", {Number(1 << 20)}, 253)}))}, {0})),
      "error 1041");
  EXPECT_THAT(run(Plan({Where(Function("InInt", std::vector(3000, Number(1))))}, {0})),
              StartsWith("refused"));

  std::string long_key = "tp: TypeStreamAgg aggregation {";
  for (int i = 0; i < 100; ++i) long_key += " group_by " + Ref(2);
  pairs_[0].second = RowValue(0, std::string(5000, 'x'));
  EXPECT_EQ(run(Plan({long_key + "}", "tp: TypeLimit limit {limit: 1}"}, {})), "error 1041");

  // What is not kept costs nothing, and a client that takes pages gets the groups in several.
  EXPECT_EQ(run(Plan({Top(1, 1)}, {0})), "2999");
  EXPECT_THAT(run(Plan({GroupBy("TypeStreamAgg", 2, {Apply("tp: Count", {})})}, {0})),
              StartsWith("1 1 1"));
  options_.page_rows = 50'000;
  EXPECT_THAT(run(groups), StartsWith("1 1 1"));
  EXPECT_LT(consumed_, pairs_.size());
}

TEST_F(QueryTest, ZeroDatesFollowTheAssumedModeUnlessTheFlagsContradictIt) {
  Insert(1, "0000-00-00");
  const std::string year = Function("Year", {Function("CastStringAsTime", {Ref(2)}, 10)});
  tipb::DAGRequest plan = Plan({"tp: TypeProjection Projection {exprs " + year + "}"}, {0});
  const auto run = [&](std::string_view mode, uint64_t flags) {
    options_.sql_mode = ParseSqlMode(mode).value();
    plan.set_flags(flags);
    return Run(plan);
  };
  EXPECT_EQ(run("ansi_quotes, no_zero_date", Session().flags), "NULL");
  EXPECT_EQ(run("", Session().flags), "0");
  EXPECT_EQ(run("", Session::kInUpdateOrDelete), "error 1292");
  constexpr uint64_t kStrictWithZeros = Session::kInUpdateOrDelete | Session::kIgnoreZeroInDate;
  EXPECT_EQ(run("TRADITIONAL", kStrictWithZeros), "0");
  constexpr uint64_t kLaxOrIgnore = kStrictWithZeros | Session::kTruncateAsWarning;
  EXPECT_EQ(run("TRADITIONAL", kLaxOrIgnore), "NULL");
  EXPECT_EQ(run("", kLaxOrIgnore), "0");
  plan.set_sql_mode(0);
  EXPECT_EQ(run("TRADITIONAL", Session().flags), "0");
}

TEST_F(QueryTest, ALaxWriteIsRefusedOnceItsRowsDependOnAGuessedMode) {
  const std::string year = Function("Year", {Function("CastStringAsTime", {Ref(2)}, 10)});
  tipb::DAGRequest plan = Plan({"tp: TypeProjection Projection {exprs " + year + "}"}, {0});
  plan.set_flags(Session::kInUpdateOrDelete | Session::kIgnoreZeroInDate |
                 Session::kTruncateAsWarning);
  options_.sql_mode |= Session::kGuessedMode;
  Insert(1, "2020-05-06");
  EXPECT_EQ(Run(plan), "2020");
  Insert(2, "0000-00-00");
  EXPECT_EQ(Run(plan), "error 1105");
  options_.sql_mode = 0;
  EXPECT_EQ(Run(plan), "2020 0");
}

TEST_F(QueryTest, ALargeRegexpRunsAndDoesNotEndThePage) {
  Insert(1, "abc 1");
  Insert(2, "a!");
  Insert(3, std::string(1000, 'a'));
  options_.memory_limit = 64 << 20;
  options_.page_rows = 100;
  const std::string pattern = "{tp: String val: " + Quoted(R"(^[\p{L}\p{N} ]{1,1000}$)") +
                              " field_type {tp: 15 collate: -46}}";
  const tipb::DAGRequest plan = Plan({"tp: TypeSelection selection {conditions " +
                                      Function("RegexpLikeSig", {Ref(2), pattern}) + "}"},
                                     {1});
  EXPECT_EQ(RunInBatchesOf(1, plan.SerializeAsString()), "1 3");
}

}  // namespace
}  // namespace tikv::copr
