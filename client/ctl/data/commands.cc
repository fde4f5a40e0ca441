#include "client/ctl/data/commands.h"

#include <unistd.h>

#include <iostream>

#include "client/ctl/data/streams.h"
#include "client/txn/errors.h"
#include "lib/base/key_range.h"
#include "lib/base/status.h"

namespace tikv::client {
namespace {

absl::StatusOr<std::string> ReadValueFile(const std::string& path) {
  ASSIGN_OR_RETURN(const OpenFile file, OpenInput(path));
  std::string value;
  char chunk[1 << 16];
  while (const size_t size = std::fread(chunk, 1, sizeof(chunk), file.get())) {
    if (value.append(chunk, size).size() > kMaxValueBytes)
      return InvalidArgument("the value in {} is larger than {} MiB", path, kMaxValueBytes >> 20);
  }
  if (std::ferror(file.get()) != 0) return ErrnoStatus(errno, "cannot read", path);
  return value;
}

absl::StatusOr<std::vector<KeyValue>> TypedPairs(const DataCommand& c) {
  const bool odd = c.words.size() % 2 != 0;
  if (odd && c.value_file.empty())
    return InvalidArgument("key \"{}\" has no value", Printable(c.words.back()));
  if (!odd && !c.value_file.empty())
    return InvalidArgument("with --value-file, the last key takes no value");
  std::vector<KeyValue> pairs;
  for (size_t i = 0; i < c.words.size(); i += 2) {
    KeyValue& pair = pairs.emplace_back();
    ASSIGN_OR_RETURN(pair.first, c.ParseKey(c.words[i]));
    ASSIGN_OR_RETURN(pair.second, i + 1 < c.words.size() ? c.ParseValue(c.words[i + 1])
                                                         : ReadValueFile(c.value_file));
  }
  if (!odd && c.words.back() == "-" && !ErrorsMixWithOutput()) {
    fmt::print(stderr, "tikv-ctl: the value is a dash; `--value-file -` reads standard input\n");
  }
  return pairs;
}

absl::StatusOr<uint64_t> CountKeys(KeyStore* store, ScanOptions range) {
  range.key_only = true;
  RowCounter counter("counted");
  const auto count = [&](const KeyStore::Page& page) {
    counter.Add(page.size());
    return absl::OkStatus();
  };
  RETURN_IF_ERROR(store->Scan(std::move(range), UINT64_MAX, count).status());
  return counter.rows();
}

absl::Status ConfirmDeletion(KeyStore* store, const DataCommand& c, const ScanOptions& range) {
  ASSIGN_OR_RETURN(const uint64_t count, CountKeys(store, range));
  const std::string what =
      fmt::format("{} keys that begin with \"{}\"", count, c.Show(range.start));
  if (isatty(STDIN_FILENO) == 0) return FailedPrecondition("add --yes to delete the {}", what);
  fmt::print(stderr, "Delete the {}? [y/N] ", what);
  std::string answer;
  std::getline(std::cin, answer);
  return answer == "y" || answer == "Y" || answer == "yes" ? absl::OkStatus()
                                                           : Cancelled("nothing was deleted");
}

// Key by key, so that watches, backups and older snapshots see ordinary deletes.
absl::StatusOr<uint64_t> DeletePrefix(KeyStore* store, const DataCommand& c) {
  ASSIGN_OR_RETURN(ScanOptions range, c.Range());
  range.key_only = true;
  if (!c.yes) RETURN_IF_ERROR(ConfirmDeletion(store, c, range));
  RowCounter counter("deleted");
  const absl::StatusOr<bool> scanned =
      store->Scan(range, UINT64_MAX, [&](const KeyStore::Page& page) {
        std::vector<std::string> keys;
        keys.reserve(page.size());
        for (const KeyValue& pair : page) keys.push_back(pair.first);
        RETURN_IF_ERROR(store->Delete(keys));
        counter.Add(keys.size());
        return absl::OkStatus();
      });
  if (scanned.ok()) return counter.rows();
  return Reworded(scanned.status(), fmt::format("{}; at least {} keys were deleted before",
                                                Message(scanned.status()), counter.rows()));
}

}  // namespace

absl::Status Reworded(const absl::Status& status, const std::string& message) {
  absl::Status copy(status.code(), message);
  status.ForEachPayload(
      [&](absl::string_view type, const absl::Cord& payload) { copy.SetPayload(type, payload); });
  return copy;
}

absl::StatusOr<ScanOptions> DataCommand::Range() const {
  KeyRange range;
  ASSIGN_OR_RETURN(range.start, ParseKey(start));
  ASSIGN_OR_RETURN(range.end, ParseKey(end));
  ASSIGN_OR_RETURN(const std::string common, ParseKey(prefix));
  range = range.Within({common, EndOfPrefix(common)});
  return ScanOptions{range.start, range.end, reverse, key_only};
}

absl::Status RunGet(KeyStore* store, const DataCommand& c) {
  ASSIGN_OR_RETURN(const std::string key, c.ParseKey(c.words.front()));
  ASSIGN_OR_RETURN(const std::optional<std::string> value, store->Get(key));
  if (!c.exact || !value) return PrintRaw(c.Value(key, value), c.json);
  if (!c.json) return Print(*value);
  std::string line;
  AppendJsonRow({key, *value}, &line);
  return Print(line);
}

absl::Status RunPut(KeyStore* store, const DataCommand& c) {
  ASSIGN_OR_RETURN(const std::vector<KeyValue> pairs, TypedPairs(c));
  RETURN_IF_ERROR(store->Put(pairs));
  return Print(c.Ok().text);
}

absl::Status RunCas(KeyStore* store, const DataCommand& c) {
  ASSIGN_OR_RETURN(const std::vector<KeyValue> pairs, TypedPairs(c));
  std::optional<std::string> expected;
  if (c.expected) {
    ASSIGN_OR_RETURN(expected, c.ParseValue(*c.expected));
  }
  ASSIGN_OR_RETURN(const SwapResult result, store->Swap(pairs.front(), expected));
  return PrintRaw(c.Swap(result), c.json);
}

absl::Status RunDelete(KeyStore* store, const DataCommand& c) {
  if (!c.prefix.empty()) {
    ASSIGN_OR_RETURN(const uint64_t count, DeletePrefix(store, c));
    return Print(c.json ? fmt::format("{{\"deleted\":{}}}\n", count)
                        : fmt::format("deleted {} keys\n", count));
  }
  std::vector<std::string> keys;
  for (const std::string& word : c.words) {
    ASSIGN_OR_RETURN(keys.emplace_back(), c.ParseKey(word));
  }
  RETURN_IF_ERROR(store->Delete(keys));
  return Print(c.Ok().text);
}

absl::Status RunScan(KeyStore* store, const DataCommand& c) {
  ASSIGN_OR_RETURN(const ScanOptions range, c.Range());
  const uint64_t limit = c.limit.value_or(DataCommand::kDefaultLimit);
  OutputFile output("-");
  RETURN_IF_ERROR(output.Open());
  ASSIGN_OR_RETURN(const bool more, store->Scan(range, limit, [&](const KeyStore::Page& page) {
    return output.Write(c.Pairs(page, c.key_only).text);
  }));
  RETURN_IF_ERROR(output.Finish());
  if (more && !(c.limit && ErrorsMixWithOutput())) {
    fmt::print(stderr, "tikv-ctl: more keys follow after these {}; raise --limit, or use --all\n",
               limit);
  }
  return absl::OkStatus();
}

absl::Status RunCount(KeyStore* store, const DataCommand& c) {
  ASSIGN_OR_RETURN(const ScanOptions range, c.Range());
  ASSIGN_OR_RETURN(const uint64_t count, CountKeys(store, range));
  return Print(c.json ? fmt::format("{{\"count\":{}}}\n", count) : fmt::format("{}\n", count));
}

}  // namespace tikv::client
