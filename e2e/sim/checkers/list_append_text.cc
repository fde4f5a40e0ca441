#include "e2e/sim/checkers/list_append_text.h"

#include <algorithm>
#include <charconv>

namespace tikv::sim {
namespace {

// Removes and returns the text before the first separator; the separator is dropped.
std::string_view TakeField(std::string_view* text, char separator) {
  const std::string_view field = text->substr(0, text->find(separator));
  text->remove_prefix(std::min(text->size(), field.size() + 1));
  return field;
}

template <typename Number>
bool ParseWholeNumber(std::string_view text, Number* number) {
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), *number);
  return error == std::errc() && end == text.data() + text.size();
}

bool ParseListTxnOp(std::string_view text, ListTxnOp* op) {
  if (std::count(text.begin(), text.end(), ':') != 2) return false;
  const std::string_view kind = TakeField(&text, ':');
  if (!ParseWholeNumber(TakeField(&text, ':'), &op->key)) return false;
  if (kind == "a") {
    op->kind = ListTxnOp::kAppend;
    return ParseWholeNumber(text, &op->element);
  }
  op->kind = kind == "l" ? ListTxnOp::kLockingRead : ListTxnOp::kRead;
  while (!text.empty()) {
    if (!ParseWholeNumber(TakeField(&text, ','), &op->list.emplace_back())) return false;
  }
  return kind == "l" || kind == "r";
}

absl::Status BadField(const char* expected, std::string_view found) {
  return absl::InvalidArgumentError(std::string("expected ") + expected + ", found \"" +
                                    std::string(found.substr(0, 40)) + "\"");
}

}  // namespace

absl::StatusOr<ListTxn> ParseListTxn(std::string_view line) {
  std::string_view rest = line.substr(0, line.find('#'));
  ListTxn txn;
  if (!ParseWholeNumber(TakeField(&rest, ' '), &txn.id) ||
      !ParseWholeNumber(TakeField(&rest, ' '), &txn.call) ||
      !ParseWholeNumber(TakeField(&rest, ' '), &txn.done) || txn.done < txn.call) {
    return BadField("an id, a call and a completion that is not before it", line);
  }
  const std::string_view outcome = TakeField(&rest, ' ');
  if (outcome == "failed") {
    txn.outcome = ListTxn::kFailed;
  } else if (outcome == "unknown") {
    txn.outcome = ListTxn::kUnknown;
  } else if (outcome != "committed") {
    return BadField("committed, failed or unknown", outcome);
  }
  const std::string_view mode = TakeField(&rest, ' ');
  txn.pessimistic = mode == "pessimistic";
  if (!txn.pessimistic && mode != "optimistic") return BadField("optimistic or pessimistic", mode);
  while (!rest.empty()) {
    const std::string_view op = TakeField(&rest, ' ');
    if (!ParseListTxnOp(op, &txn.ops.emplace_back())) return BadField("an operation", op);
  }
  return txn;
}

}  // namespace tikv::sim
