#include <absl/strings/ascii.h>
#include <absl/strings/str_replace.h>

#include "client/admin/printable.h"
#include "client/rows/csv_record.h"
#include "client/rows/fields.h"
#include "client/rows/rows.h"

namespace tikv::client {
namespace {

using Fields = std::vector<CsvRecord::Field>;

bool IsPadded(const CsvRecord::Field& field) {
  return !field.quoted && Unpadded(field.text) != field.text;
}
bool IsBlank(const CsvRecord::Field& field) {
  return Unpadded(field.text).empty() && (!field.quoted || field.text.empty());
}
std::string ColumnName(std::string_view text) {
  return absl::AsciiStrToLower(std::string(Unpadded(text)));
}

void AppendCsvField(const std::string& text, std::string* out) {
  const auto is_special = [](char c) { return c == ',' || c == '"' || c == '\n' || c == '\r'; };
  if (std::ranges::none_of(text, is_special) && Unpadded(text) == text &&
      !text.starts_with(kByteOrderMark)) {
    out->append(text).append(",");
  } else {
    out->append("\"").append(absl::StrReplaceAll(text, {{"\"", "\"\""}})).append("\",");
  }
}

// What a header says about the rows below it.
struct CsvLayout {
  char delimiter = ',';
  std::vector<std::string> names = {"key", "value"};
  size_t key = 0, value = 1, encoding = SIZE_MAX;
  bool padded = false;  // As in "key, value".  Padding then is no part of the data.
};

class CsvReader final : public RowReader {
 public:
  CsvReader(TextFile* file, RowOptions options)
      : file_(file),
        options_(std::move(options)),
        key_name_(options_.key_column.empty() ? "key" : ColumnName(options_.key_column)),
        value_name_(options_.value_column.empty() ? "value" : ColumnName(options_.value_column)) {
    if (options_.delimiter != 0) layout_.delimiter = options_.delimiter;
  }

  absl::StatusOr<std::optional<KeyValue>> Next() override {
    if (line_ == 0 && !options_.no_header) RETURN_IF_ERROR(FindHeader());
    while (file_->line() + 1 < options_.from_line) {
      const absl::StatusOr<bool> skipped = SkipRecord();
      RETURN_IF_ERROR(Annotate(skipped.status(), "--from-line cannot find the end of this row"));
      if (!*skipped) return std::nullopt;
    }
    for (;;) {
      ASSIGN_OR_RETURN(const Fields fields, NextRecord());
      if (fields.empty()) return std::nullopt;
      if (!std::ranges::all_of(fields, IsBlank)) return RowOf(fields);
    }
  }
  uint64_t line() const override { return line_; }
  uint64_t title_lines() const override { return title_lines_; }

 private:
  // Spreadsheets put a title or "sep=;" above it.
  absl::Status FindHeader() {
    constexpr uint64_t kMaxTitleLines = 10;
    for (uint64_t titles = 0; titles <= kMaxTitleLines;) {
      ++line_;
      ASSIGN_OR_RETURN(const std::string_view text, file_->NextLine());
      if (text.empty()) break;
      for (const char delimiter :
           options_.delimiter != 0 ? std::string(1, options_.delimiter) : ",;\t|") {
        if (!ReadHeader(text, delimiter)) continue;
        title_lines_ = titles;
        return CheckColumns();
      }
      if (text.find_first_not_of(",;| \t\r\n") != text.npos && !text.starts_with("sep=")) ++titles;
    }
    line_ = 1;
    return InvalidArgument(
        R"(there is no header with the columns "{}" and "{}"; name others with --key-column and --value-column, or add --no-header)",
        key_name_, value_name_);
  }

  bool ReadHeader(std::string_view text, char delimiter) {
    CsvRecord record(delimiter);
    if (!record.Add(text).value_or(false) || !record.fault().ok()) return false;
    std::vector<std::string> names;
    for (const CsvRecord::Field& field : record.fields()) names.push_back(ColumnName(field.text));
    const auto index_of = [&](const std::string& name) {
      const auto found = std::ranges::find(names, name);
      return found == names.end() ? SIZE_MAX : static_cast<size_t>(found - names.begin());
    };
    layout_ = {delimiter,
               names,
               index_of(key_name_),
               index_of(value_name_),
               index_of("encoding"),
               std::ranges::any_of(record.fields(), IsPadded)};
    return layout_.key != SIZE_MAX && layout_.value != SIZE_MAX;
  }

  absl::Status CheckColumns() const {
    for (const std::string& name : {key_name_, value_name_}) {
      if (std::ranges::count(layout_.names, name) > 1)
        return InvalidArgument("two columns are named \"{}\"", name);
    }
    return absl::OkStatus();
  }

  // Empty at the end.
  absl::StatusOr<Fields> NextRecord() {
    line_ = file_->line() + 1;
    CsvRecord record(layout_.delimiter);
    for (bool complete = false; !complete;) {
      ASSIGN_OR_RETURN(const std::string_view text, file_->NextLine());
      if (text.empty() && record.fields().empty()) break;
      if (text.empty()) return InvalidArgument("a quote is not closed");
      if (record.fields().empty() && text.starts_with(kByteOrderMark))
        return InvalidArgument(
            "a byte order mark shows that another file begins here; import the files one by one");
      ASSIGN_OR_RETURN(complete, record.Add(text));
      RETURN_IF_ERROR(record.fault());
    }
    return std::move(record.fields());
  }

  // Follows the quotes even through faults, or lines within a value would be taken for rows.  False
  // at the end.
  absl::StatusOr<bool> SkipRecord() {
    line_ = file_->line() + 1;
    CsvRecord record(layout_.delimiter);
    for (bool complete = false; !complete;) {
      const absl::StatusOr<std::string_view> line = file_->NextLine();
      const std::string_view text = line.value_or(file_->refused_line());
      if (text.empty()) {
        RETURN_IF_ERROR(line.status());
        if (record.fields().empty()) return false;
        return InvalidArgument("a quote is not closed");
      }
      ASSIGN_OR_RETURN(complete, record.Add(text));
      // A stray quote has probably joined several rows, of which some are wanted.
      if (file_->line() >= options_.from_line) RETURN_IF_ERROR(record.fault());
    }
    return true;
  }

  absl::Status CheckShape(const Fields& fields) const {
    const size_t columns = layout_.names.size();
    // A row without its encoding may be the end of a file that was cut off.
    if (fields.size() <= std::max({layout_.key, layout_.value,
                                   layout_.encoding == SIZE_MAX ? 0 : layout_.encoding})) {
      return InvalidArgument("the row has {} of {} fields", fields.size(), columns);
    }
    // Where columns are left out, a stray delimiter could shift part of the value into one of them.
    const bool may_be_shifted = !options_.value_column.empty() && fields.size() > columns;
    for (size_t i = 0; i < fields.size(); ++i) {
      if (i == layout_.key || i == layout_.value || i == layout_.encoding || IsBlank(fields[i]))
        continue;
      if (i >= columns || may_be_shifted)
        return InvalidArgument(
            "the row has {} fields instead of {}; quote a field that contains the delimiter",
            fields.size(), columns);
      if (!options_.value_column.empty()) continue;
      return InvalidArgument(
          "column {} (\"{}\") would be lost; to leave other columns out, add --value-column value",
          i + 1, Printable(layout_.names[i].substr(0, 100)));
    }
    if (layout_.encoding == SIZE_MAX && ColumnName(fields[layout_.key].text) == key_name_ &&
        ColumnName(fields[layout_.value].text) == value_name_) {
      return InvalidArgument("this row is a header, not data");
    }
    if (layout_.padded || options_.escapes == Escapes::kLiteral || !IsPadded(fields[layout_.key]))
      return absl::OkStatus();
    return InvalidArgument(
        "the key begins or ends with a space; to keep that, quote it or add --literal");
  }

  absl::StatusOr<std::optional<KeyValue>> RowOf(const Fields& fields) const {
    RETURN_IF_ERROR(CheckShape(fields));
    const std::string encoding =
        layout_.encoding == SIZE_MAX ? "" : ColumnName(fields[layout_.encoding].text);
    if (!encoding.empty() && encoding != "base64" && options_.value_column.empty())
      return InvalidArgument(
          "the encoding must be empty or base64; to leave others out, add --value-column value");
    const auto decode = [&](const CsvRecord::Field& field) {
      return DecodeField(
          layout_.padded && !field.quoted ? std::string(Unpadded(field.text)) : field.text,
          encoding == "base64", options_.escapes);
    };
    KeyValue row;
    ASSIGN_OR_RETURN(row.first, decode(fields[layout_.key]));
    ASSIGN_OR_RETURN(row.second, decode(fields[layout_.value]));
    return row;
  }

  TextFile* const file_;
  const RowOptions options_;
  const std::string key_name_, value_name_;
  CsvLayout layout_;
  uint64_t line_ = 0;
  uint64_t title_lines_ = 0;
};

}  // namespace

void AppendCsvRow(const KeyValue& row, std::string* out) {
  const bool plain = !row.first.empty() && IsPlainText(row.first) && IsPlainText(row.second);
  AppendCsvField(plain ? row.first : absl::Base64Escape(row.first), out);
  AppendCsvField(plain ? row.second : absl::Base64Escape(row.second), out);
  out->append(plain ? "\n" : "base64\n");
}

std::unique_ptr<RowReader> NewCsvReader(TextFile* file, RowOptions options) {
  return std::make_unique<CsvReader>(file, std::move(options));
}

}  // namespace tikv::client
