// Coprocessor plans and the records that they read.  Any plan is refused or answered, whatever the
// records hold.
#include <array>

#include "e2e/fuzz/input.h"
#include "e2e/fuzz/target.h"
#include "lib/sim/manual_clock.h"
#include "server/coprocessor/analyze/analyze.h"
#include "server/coprocessor/exec/query.h"
#include "server/coprocessor/exec/testing.h"
#include "server/coprocessor/expr/signature.h"

namespace tikv::fuzz {
namespace {

using copr::EvalType;

constexpr std::array<std::string_view, 24> kTexts = {"",
                                                     "a",
                                                     " ",
                                                     "%a_",
                                                     "(a*)*b",
                                                     "\xff\xfe",
                                                     "\xe4\xb8\xad",
                                                     "-1.5e300",
                                                     "18446744073709551616",
                                                     ".5x",
                                                     "2024-02-29 23:59:59.9999995",
                                                     "0000-00-00",
                                                     "-838:59:59",
                                                     "1 2:3:4.5",
                                                     "%Y-%m-%d %U%v%X%f",
                                                     "YEAR_MONTH",
                                                     "DAY_MICROSECOND",
                                                     "SECOND",
                                                     "QUARTER",
                                                     R"({"a": [1, 2.5, {"b": null}], "c": "d"})",
                                                     "$.a[last]",
                                                     "$**.b",
                                                     "[1, 2]",
                                                     "6ccd780c-baba-1026-9564-5b8c656024db"};

// Builds a call whose arguments have the right types, which random bytes would rarely do.
class PlanGenerator {
 public:
  explicit PlanGenerator(Input* in) : in_(*in) {}

  void AnyCall(tipb::Expr* out) {
    const copr::Signatures& all = copr::AllSignatures();
    Call(all[(in_.Byte() << 8 | in_.Byte()) % all.size()], 0, out);
  }

 private:
  void Call(const copr::Signature& signature, int depth, tipb::Expr* out) {
    tipb::ScalarFuncSig sig{};
    CHECK(tipb::ScalarFuncSig_Parse(std::string(signature.name), &sig));
    out->set_tp(tipb::ScalarFunc);
    out->set_sig(sig);
    Type(signature.result, out->mutable_field_type());
    const copr::Parameters& parameters = signature.parameters;
    size_t count = in_.Below(7);
    while (!parameters.Accepts(count)) count = (count + 1) % 8;
    for (size_t i = 0; i < count; ++i) {
      const bool any = parameters.any_type && in_.Flip();
      Argument(any ? static_cast<EvalType>(in_.Below(8)) : parameters.TypeAt(i, count), depth + 1,
               out->add_children());
    }
  }

  void Argument(EvalType type, int depth, tipb::Expr* out) {
    const size_t choice = in_.Below(8);
    if (choice >= 6 && depth < 4) {
      const copr::Signatures& all = copr::AllSignatures();
      size_t i = in_.Byte() * all.size() / 256;
      while (all[i].result != type) i = (i + 1) % all.size();
      return Call(all[i], depth, out);
    }
    Type(type, out->mutable_field_type());
    if (choice == 5) return out->set_tp(tipb::Null);
    if (choice == 4 && (type == EvalType::kInt || type == EvalType::kString)) {
      out->set_tp(tipb::ColumnRef);
      return out->set_val(copr::ComparableInt(type == EvalType::kInt ? 1 : 2));
    }
    Literal(type, out);
  }

  void Literal(EvalType type, tipb::Expr* out) {
    static constexpr tipb::ExprType kKinds[] = {
        tipb::Int64,     tipb::Float64,       tipb::MysqlDecimal, tipb::String,
        tipb::MysqlTime, tipb::MysqlDuration, tipb::MysqlJson,    tipb::TiDBVectorFloat32};
    out->set_tp(kKinds[static_cast<size_t>(type)]);
    const bool is_bytes = type == EvalType::kJson || type == EvalType::kVector;
    if (type == EvalType::kString || (is_bytes && in_.Flip())) {
      out->set_val(std::string(Text()));
    } else if (is_bytes) {
      // The plan builder casts a literal to the type that is wanted.
      out->set_tp(tipb::String);
      out->set_val(std::string(Text()));
      out->mutable_field_type()->set_flag(copr::FieldType::kParseToJson);
      out->mutable_field_type()->set_collate(-46);
    } else if (type == EvalType::kDecimal) {
      copr::Decimal::Parse(Text()).value.Encode(out->mutable_val());
    } else {
      out->set_val(
          copr::ComparableInt(static_cast<int64_t>(in_.Flip() ? in_.Number() : 0 - in_.Number())));
    }
  }

  std::string_view Text() {
    return in_.Below(4) == 3 ? in_.Bytes() : kTexts[in_.Below(kTexts.size())];
  }

  void Type(EvalType type, tipb::FieldType* out) {
    static constexpr int kCodes[][4] = {
        {8, 13, 16, 247}, {5, 5, 5, 4},     {246, 246, 246, 246}, {253, 15, 254, 252},
        {12, 10, 7, 12},  {11, 11, 11, 11}, {245, 245, 245, 245}, {225, 225, 225, 225}};
    static constexpr int kCollations[] = {-46, -63,  -45,  -224, -255, -309, -28,
                                          -87, -248, -249, -65,  -47,  46};
    const auto size = [&] { return in_.Flip() ? static_cast<int32_t>(in_.Number()) : -1; };
    out->set_tp(kCodes[static_cast<size_t>(type)][in_.Below(4)]);
    out->set_flag((in_.Flip() ? 32 : 0) | (in_.Below(8) == 7 ? in_.Number() : 0));
    out->set_flen(size());
    out->set_decimal(size());
    out->set_collate(kCollations[in_.Below(std::size(kCollations))]);
    if (out->tp() == 247) out->add_elems("a");
  }

  Input& in_;
};

void RunPlan(size_t kind, std::string_view plan, std::span<const copr::Record> records) {
  sim::ManualClock clock;
  const copr::HandlerOptions options{
      .clock = &clock, .memory_limit = 8 << 20, .reply_limit = 8 << 20};
  const auto make = kind == 0   ? copr::MakeQueryHandler
                    : kind == 1 ? copr::MakeAnalyzeHandler
                                : copr::MakeChecksumHandler;
  const copr::HandlerOr made = make(plan, options);
  if (!made.ok()) return;
  copr::Handler& handler = **made;
  while (!records.empty() && !handler.done()) {
    const size_t rows = std::min(handler.NextBatchRows(), records.size());
    CHECK_GT(rows, 0u);
    handler.Consume(records.first(rows));
    records = records.subspan(rows);
  }
  const absl::StatusOr<std::string> reply = handler.Finish({});
  CHECK(kind != 0 || tipb::SelectResponse().ParseFromString(reply.value()));
}

std::string Sized(std::string_view bytes) {
  return static_cast<char>(bytes.size()) + std::string(bytes);
}

}  // namespace

// The first byte chooses: a request of one of the three types after a key and a value, or a
// generated call.
void RunInput(std::string_view bytes) {
  Input in(bytes);
  const size_t kind = in.Below(4);
  const std::string key = copr::RowKey(1);
  const std::string row = copr::RowValue(-7, "12abc ");
  if (kind < 3) {
    // Copies, so that a read beyond their ends is noticed.
    const std::string own_key(in.Bytes());
    const std::string own_value(in.Bytes());
    const copr::Record records[] = {
        {own_key, own_value, 5}, {own_key, own_value, 5}, {key, row, 5}};
    return RunPlan(kind, in.Rest(), records);
  }
  tipb::DAGRequest plan = copr::Plan({"tp: TypeProjection"}, {0});
  PlanGenerator(&in).AnyCall(plan.mutable_executors(1)->mutable_projection()->add_exprs());
  plan.set_flags(plan.flags() ^ in.Byte());
  plan.set_encode_type(in.Flip() ? tipb::TypeChunk : tipb::TypeDefault);
  if (in.Flip()) plan.set_time_zone_name("America/New_York");
  const copr::Record records[] = {{key, row, 5}, {key, copr::kNullDatum, 5}};
  RunPlan(0, plan.SerializeAsString(), records);
}

std::vector<std::string> Seeds() {
  using copr::Apply, copr::Ref;
  const std::string row = Sized(copr::RowKey(2)) + Sized(copr::RowValue(3, "x"));
  const std::string entry =
      Sized("t" + copr::ComparableInt(1) + "_i" + copr::ComparableInt(1) + "\3" +
            copr::ComparableInt(4) + "\1a" + std::string(7, '\0') + "\xf8") +
      Sized(std::string("\x08\x80\0\1\0\0\0\3\1\0A", 11) + copr::ComparableInt(2));
  const auto seed = [](char kind, const std::string& record, const std::string& text,
                       auto message) {
    CHECK(google::protobuf::TextFormat::ParseFromString(text, &message)) << text;
    return kind + record + message.SerializeAsString();
  };
  const std::string columns =
      "{column_id: 2 tp: 8}, {column_id: 3 tp: 15 collation: -45}, {column_id: 1 tp: 8 pk_handle: "
      "true}";
  std::vector<std::string> seeds = {
      seed(0, entry,
           "executors {tp: TypeIndexScan idx_scan {columns: [" + columns +
               "]}} output_offsets: [0, 1, 2]",
           tipb::DAGRequest()),
      seed(1, row,
           "tp: TypeFullSampling col_req {sample_size: 1 columns_info: [" + columns +
               "] column_groups {column_offsets: [0, 1]}}",
           tipb::AnalyzeReq()),
      seed(1, entry,
           "idx_req {bucket_size: 1 num_columns: 2 cmsketch_depth: 2 cmsketch_width: 4 top_n_size: "
           "1 version: 2}",
           tipb::AnalyzeReq()),
      seed(2, row, "rule {old_prefix: 'u' new_prefix: 't'}", tipb::ChecksumRequest())};
  const std::string by_text = "{expr " + Ref(2) + "}";
  for (const std::string& executor :
       {"tp: TypeSelection selection {conditions " + Ref(2) + "}",
        "tp: TypeTopN topN {limit: 1 order_by " + by_text + " partition_by " + by_text + "}",
        "tp: TypeLimit limit {limit: 1 truncate_key_expr " + Ref(1) + "}",
        "tp: TypeStreamAgg aggregation {group_by " + Ref(2) + " agg_func " +
            Apply("tp: Avg", {Ref(1)}, 246) + "}",
        "tp: TypeAggregation aggregation {group_by " + Ref(1) + " agg_func " +
            Apply("tp: Max", {Ref(2)}, 15) + "}"}) {
    seeds.push_back('\0' + row + copr::Plan({executor}, {0, 1}).SerializeAsString());
  }
  // One call of each signature, with random arguments.
  Random random(1);
  for (size_t i = 0; i < copr::AllSignatures().size(); ++i) {
    std::string& call =
        seeds.emplace_back(std::string{3, static_cast<char>(i >> 8), static_cast<char>(i)});
    while (call.size() < 80) call.push_back(static_cast<char>(random.Next()));
  }
  return seeds;
}

}  // namespace tikv::fuzz
