#include "client/rows/csv_record.h"

#include "client/rows/text_file.h"
#include "lib/base/status.h"

namespace tikv::client {

std::string_view Unpadded(std::string_view text) {
  for (size_t before = SIZE_MAX; text.size() < before;) {
    before = text.size();
    for (const std::string_view space : {" ", "\t", "\u00A0"}) {
      if (text.starts_with(space)) text.remove_prefix(space.size());
      if (text.ends_with(space)) text.remove_suffix(space.size());
    }
  }
  return text;
}

absl::StatusOr<bool> CsvRecord::Add(std::string_view line) {
  constexpr size_t kMaxFields = 1 << 16;
  bytes_ += line.size();
  if (bytes_ > TextFile::kMaxLineBytes) return InvalidArgument("a quote is not closed");
  while (fields_.size() < kMaxFields) {
    if (!in_quotes_) {
      const size_t first = line.find_first_not_of(' ');
      in_quotes_ = first != line.npos && line[first] == '"';
      if (in_quotes_) line.remove_prefix(first + 1);
      fields_.push_back({.quoted = in_quotes_});
    }
    if (in_quotes_) TakeQuoted(&line);
    if (in_quotes_) return false;
    const size_t end = line.find(delimiter_);
    std::string_view bare = line.substr(0, end);
    while (bare.ends_with('\n') || bare.ends_with('\r')) bare.remove_suffix(1);
    if (!fields_.back().quoted) {
      fields_.back().text = bare;
    } else if (!Unpadded(bare).empty()) {
      fault_.Update(InvalidArgument(
          "field {} goes on after its closing quote; write a quote inside quotes twice",
          fields_.size()));
    }
    if (end == line.npos) return true;
    line.remove_prefix(end + 1);
  }
  return InvalidArgument("the row has more than {} fields", kMaxFields);
}

void CsvRecord::TakeQuoted(std::string_view* line) {
  std::string& text = fields_.back().text;
  for (;;) {
    const size_t quote = line->find('"');
    text += line->substr(0, quote);
    if (quote == line->npos) return;
    line->remove_prefix(quote + 1);
    in_quotes_ = line->starts_with('"');
    if (!in_quotes_) return;
    text += '"';
    line->remove_prefix(1);
  }
}

}  // namespace tikv::client
