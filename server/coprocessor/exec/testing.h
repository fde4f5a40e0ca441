// For tests: builds plans and rows over one table, (id BIGINT PRIMARY KEY, n BIGINT, s VARCHAR).
#pragma once

#include <fmt/core.h>
#include <google/protobuf/text_format.h>

#include <string>
#include <vector>

#include "lib/base/bytes.h"
#include "lib/base/check.h"
#include "proto/tipb.pb.h"
#include "server/coprocessor/codec/datum.h"

namespace tikv::copr {

inline std::string ComparableInt(int64_t value) {
  std::string bytes;
  PutBig64(&bytes, static_cast<uint64_t>(value) ^ uint64_t{1} << 63);
  return bytes;
}

inline std::string RowKey(int64_t id) { return "t" + ComparableInt(1) + "_r" + ComparableInt(id); }

// In row format 2.  Without `n`, that column is NULL.
inline std::string RowValue(std::optional<int64_t> n, std::string_view s) {
  std::string row =
      n ? std::string("\x80\0\2\0\0\0\2\3\x08\0", 10) : std::string("\x80\0\1\0\1\0\3\2", 8);
  const size_t end = s.size() + (n ? 8 : 0);
  row += {static_cast<char>(end), static_cast<char>(end >> 8)};
  if (n) PutLittle64(&row, *n);
  return row.append(s);
}

// These return protobuf's text format.
inline std::string Quoted(std::string_view bytes) {
  std::string text;
  for (const char byte : bytes) text += fmt::format("\\x{:02x}", static_cast<uint8_t>(byte));
  return '"' + text + '"';
}
inline std::string Ref(int column) {
  return "{tp: ColumnRef val: " + Quoted(ComparableInt(column)) + "}";
}
inline std::string Number(int64_t value) {
  return "{tp: Int64 val: " + Quoted(ComparableInt(value)) + "}";
}
inline std::string Apply(std::string_view head, const std::vector<std::string>& args,
                         int type = 8) {
  std::string text = fmt::format("{{{} field_type {{tp: {}}}", head, type);
  for (const std::string& arg : args) text += " children " + arg;
  return text + "}";
}
inline std::string Function(std::string_view signature, const std::vector<std::string>& args,
                            int type = 8) {
  return Apply(fmt::format("tp: ScalarFunc sig: {}", signature), args, type);
}

// A scan of the table, then `executors`.  `s` has the collation utf8mb4_general_ci.
inline tipb::DAGRequest Plan(const std::vector<std::string>& executors,
                             const std::vector<uint32_t>& output) {
  std::string text = R"(flags: 354 executors {tp: TypeTableScan tbl_scan {
      columns {column_id: 1 tp: 8 pk_handle: true} columns {column_id: 2 tp: 8}
      columns {column_id: 3 tp: 15 collation: -45}}})";
  for (const std::string& executor : executors) text += " executors {" + executor + "}";
  tipb::DAGRequest plan;
  CHECK(google::protobuf::TextFormat::ParseFromString(text, &plan)) << text;
  plan.mutable_output_offsets()->Add(output.begin(), output.end());
  return plan;
}

// The values of a TypeDefault reply, separated by spaces, or its error.
inline std::string ReplyText(const std::string& data) {
  tipb::SelectResponse reply;
  CHECK(reply.ParseFromString(data));
  if (reply.has_error()) return fmt::format("error {}", reply.error().code());
  std::string text;
  for (const tipb::Chunk& chunk : reply.chunks()) {
    for (std::string_view rest = chunk.rows_data(); !rest.empty(); text += ' ') {
      const std::string_view datum = CutDatum(&rest).value();
      std::string_view body = datum.substr(1);
      if (const std::optional<int64_t> number = DatumToInt(datum)) {
        text += std::to_string(*number);
      } else if (datum[0] == static_cast<char>(DatumFlag::kDecimal)) {
        text += Decimal::Decode(&body)->ToString();
      } else {
        text += GetVarint(&body) ? body : "NULL";
      }
    }
  }
  return text.substr(0, text.size() - 1);
}

}  // namespace tikv::copr
