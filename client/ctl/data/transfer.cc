// `export` and `import`.
#include <absl/strings/match.h>

#include "client/ctl/data/commands.h"
#include "client/ctl/data/streams.h"
#include "client/txn/write_buffer.h"
#include "lib/base/status.h"

namespace tikv::client {
namespace {

bool IsCsv(const DataCommand& c) {
  if (!c.format.empty()) return c.format == "csv";
  return absl::EndsWithIgnoreCase(c.file, ".csv") || c.rows.no_header || c.rows.delimiter != 0;
}

// Refuses what the driver would refuse without asking a store.
absl::Status CheckWritable(const DataCommand& c, std::span<const KeyValue> rows) {
  if (c.raw) return absl::OkStatus();
  WriteBuffer buffer(UINT64_MAX);
  for (const KeyValue& row : rows) RETURN_IF_ERROR(buffer.Put(row.first, row.second));
  return absl::OkStatus();
}

// Writes batches one after another, so that a failure has a line before which all rows are stored.
class Importer {
 public:
  Importer(KeyStore* store, const DataCommand& command) : store_(store), command_(command) {}

  absl::StatusOr<uint64_t> Run(RowReader* reader) {
    for (;;) {
      absl::StatusOr<std::optional<KeyValue>> row = reader->Next();
      if (!row.ok() || !row->has_value()) {
        RETURN_IF_ERROR(Flush());
        if (row.ok()) return counter_.rows();
        return Stopped(row.status(), reader->line(), /*doubtful_until=*/0);
      }
      const KeyValue& added = rows_.emplace_back(**std::move(row));
      lines_.push_back(reader->line());
      bytes_ += added.first.size() + added.second.size();
      if (rows_.size() == kBatchRows || bytes_ >= kBatchBytes) RETURN_IF_ERROR(Flush());
    }
  }

 private:
  static constexpr size_t kBatchRows = 8192;
  static constexpr size_t kBatchBytes = 4 << 20;

  absl::Status Flush() {
    if (!rows_.empty()) RETURN_IF_ERROR(Write(0, rows_.size()));
    rows_.clear();
    lines_.clear();
    bytes_ = 0;
    return absl::OkStatus();
  }

  // A batch that is refused is halved until the row is found.
  absl::Status Write(size_t first, size_t count) {
    const std::span<const KeyValue> batch = std::span(rows_).subspan(first, count);
    absl::Status status = command_.dry_run ? CheckWritable(command_, batch) : store_->Put(batch);
    if (status.ok()) {
      counter_.Add(count);
      return status;
    }
    const FailureCause cause = CauseOf(status);
    if (count == 1 ||
        (cause != FailureCause::kTooLarge && cause != FailureCause::kInvalidArgument &&
         cause != FailureCause::kPermissionDenied)) {
      return Stopped(status, lines_[first],
                     !command_.dry_run && store_->MayHaveWritten(status) ? lines_.back() : 0);
    }
    RETURN_IF_ERROR(Write(first, count / 2));
    return Write(first + count / 2, count - count / 2);
  }

  absl::Status Stopped(const absl::Status& why, uint64_t line, uint64_t doubtful_until) const {
    std::string text =
        fmt::format("{}, line {}: {}\n", command_.file == "-" ? "standard input" : command_.file,
                    line, Message(why));
    if (command_.dry_run || (counter_.rows() == 0 && doubtful_until == 0))
      return Reworded(why, text + "Nothing was written.");
    text += fmt::format("The {} rows before that line were written", counter_.rows());
    if (doubtful_until != 0)
      text += fmt::format(", and rows up to line {} may have been", doubtful_until);
    return Reworded(why, fmt::format("{}. To continue there, add --from-line {}.", text, line));
  }

  KeyStore* const store_;  // Null in a dry run.
  const DataCommand& command_;
  RowCounter counter_{command_.dry_run ? "read" : "imported"};
  std::vector<KeyValue> rows_;
  std::vector<uint64_t> lines_;  // Of each row.
  size_t bytes_ = 0;
};

absl::StatusOr<uint64_t> ExportRows(KeyStore* store, const DataCommand& c) {
  ASSIGN_OR_RETURN(const ScanOptions range, c.Range());
  OutputFile output(c.file);
  RETURN_IF_ERROR(output.Open());
  const bool csv = IsCsv(c), quiet = IsStandardOutput(c.file) && ErrorsMixWithOutput();
  if (csv) RETURN_IF_ERROR(output.Write(kCsvHeader));
  RowCounter counter("exported");
  const auto write = [&](const KeyStore::Page& page) {
    if (!quiet && counter.rows() == 0 && store->CanExpire(page.front().first)) {
      fmt::print(stderr, "tikv-ctl: TTLs are not exported; `tikv-ctl backup` keeps them\n");
    }
    if (!quiet) counter.Add(page.size());
    std::string text;
    for (const KeyValue& row : page) csv ? AppendCsvRow(row, &text) : AppendJsonRow(row, &text);
    return output.Write(text);
  };
  RETURN_IF_ERROR(store->Scan(range, UINT64_MAX, write).status());
  RETURN_IF_ERROR(output.Finish());
  return counter.rows();
}

absl::Status PrintTotal(const DataCommand& c, std::string_view verb, uint64_t rows) {
  return Print(c.json ? fmt::format("{{\"{}\":{}}}\n", verb, rows)
                      : fmt::format("{} {} rows\n", verb, rows));
}

}  // namespace

absl::Status RunExport(KeyStore* store, const DataCommand& c) {
  if (c.format.empty() && absl::EndsWithIgnoreCase(c.file, ".tsv"))
    return InvalidArgument("export does not write TSV; name the file .csv or .jsonl");
  for (const char* suffix : {".gz", ".zst", ".xz", ".bz2", ".zip"}) {
    if (absl::EndsWithIgnoreCase(c.file, suffix))
      return InvalidArgument("export does not compress; leave the file out, and pipe the output");
  }
  ASSIGN_OR_RETURN(const uint64_t rows, ExportRows(store, c));
  return IsStandardOutput(c.file) ? absl::OkStatus() : PrintTotal(c, "exported", rows);
}

absl::Status RunImport(KeyStore* store, const DataCommand& c) {
  const bool csv = IsCsv(c) || (c.format.empty() && absl::EndsWithIgnoreCase(c.file, ".tsv"));
  if (c.hex) return InvalidArgument("import takes no --hex; its files hold binary data in base64");
  if (!csv && (c.rows.no_header || c.rows.delimiter != 0))
    return InvalidArgument("--no-header and --delimiter are for CSV");
  ASSIGN_OR_RETURN(const OpenFile file, OpenInput(c.file));
  TextFile text(file.get(), c.encoding);
  RowOptions options = c.rows;
  options.escapes = c.escapes;
  options.from_line = c.from_line;
  const std::unique_ptr<RowReader> reader =
      csv ? NewCsvReader(&text, options) : NewJsonReader(&text, options);
  const absl::StatusOr<uint64_t> rows = Importer(store, c).Run(reader.get());
  if (reader->title_lines() > 0)
    fmt::print(stderr, "tikv-ctl: skipped {} lines above the header\n", reader->title_lines());
  RETURN_IF_ERROR(rows.status());
  if (c.from_line > text.line())
    return InvalidArgument("--from-line is {}, but the file has only {} lines", c.from_line,
                           text.line() - 1);
  if (*rows == 0) fmt::print(stderr, "tikv-ctl: there were no rows to import\n");
  return PrintTotal(c, c.dry_run ? "read" : "imported", *rows);
}

}  // namespace tikv::client
