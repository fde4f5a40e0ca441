// What a restore brings to a store: locations, damaged table files, and rewrite rules.
#include "e2e/fuzz/fill.h"
#include "e2e/fuzz/input.h"
#include "e2e/fuzz/target.h"
#include "lib/base/check.h"
#include "lib/base/status.h"
#include "lib/engine/rocks/portable_table.h"
#include "lib/objstore/location.h"
#include "lib/sim/file_system.h"
#include "server/backup/rewriter.h"
#include "server/codec/keys.h"
#include "server/storage/mvcc/txn_key.h"

namespace tikv::fuzz {
namespace {

constexpr int kTableRows = 20;

void CheckLocation(std::string_view url) {
  const auto location = objstore::ParseLocation(url);
  if (!location.ok()) return;
  const std::string path = fmt::format("/{}{}/", location->local().path(), location->s3().prefix());
  CHECK(path.find("/../") == std::string::npos) << path;
  const objstore::Location inner = objstore::Below(*location, "inner");
  CHECK(objstore::Contains(*location, inner) && !objstore::Contains(inner, *location));
  // Stores normalize again what tikv-ctl has parsed.
  const auto again = objstore::Normalize(*location);
  CHECK_OK(again);
  CHECK_EQ(objstore::Describe(*again), objstore::Describe(*location));
}

std::string RowText(int row) { return fmt::format("z{:032}", row); }

std::string IntactTable(engine::TableCompression compression) {
  std::string table;
  const auto writer = engine::NewPortableTable(compression, 0, [&table](std::string_view bytes) {
    table.append(bytes);
    return absl::OkStatus();
  });
  for (int row = 0; row < kTableRows; ++row) CHECK_OK(writer->Put(RowText(row), RowText(row)));
  CHECK_OK(writer->Finish());
  return table;
}

// BR sends no SHA-256, so the table's own checksums must notice any damage.
void CheckDamagedTable(Input* in) {
  std::string table = IntactTable(static_cast<engine::TableCompression>(in->Below(3)));
  const bool intact = in->empty();
  while (!in->empty()) {
    const size_t high = in->Byte(), from_end = (high << 8 | in->Byte()) % table.size();
    table[table.size() - 1 - from_end] = static_cast<char>(in->Byte());
  }
  sim::SimFileSystem fs(Random(1, "disk"));
  CHECK_OK(fs.CreateDirs("/d"));
  const auto file = fs.Open("/d/table", OpenOptions::CreateNew()).value();
  CHECK_OK(file->Append(table));
  int rows = 0;
  const absl::Status scanned =
      engine::ScanPortableTable(*file, [&rows](std::string_view key, std::string_view value) {
        CHECK(key == RowText(rows) && value == key) << "row " << rows;
        ++rows;
        return true;
      });
  CHECK(scanned.ok() ? rows == kTableRows : !intact) << scanned;
}

void CheckRewrite(Input* in) {
  static constexpr std::string_view kWords[] = {"", "write", "r", "r000", "t", "t1", "x000k"};
  const auto api = static_cast<server::ApiVersion>(in->Below(3));
  import_sstpb::DownloadRequest request;
  if (in->Flip()) request.set_request_type(import_sstpb::Keyspace);
  Fill(in, kWords, request.mutable_rewrite_rule());
  Fill(in, kWords, request.mutable_sst());
  server::Rewriter rewriter(&request, api, "");
  while (!in->empty()) {
    std::string key(in->Flip() ? kWords[in->Below(std::size(kWords))] : in->Bytes());
    if (in->Flip()) key = server::DataKey(server::TxnKey(key).At(in->Number()));
    const auto verdict = rewriter.Rewrite(key, in->Bytes());
    if (!verdict.ok()) {
      CHECK(absl::IsInvalidArgument(verdict.status())) << verdict.status();
    } else if (*verdict == server::Rewriter::Verdict::kKeep && api == server::ApiVersion::kV2) {
      std::string_view stored = rewriter.key();
      CHECK(DecodeMemcomparable(&stored) && stored.size() == sizeof(uint64_t));
    }
  }
}

}  // namespace

void RunInput(std::string_view bytes) {
  Input in(bytes);
  const size_t what = in.Below(3);
  if (what == 0) return CheckLocation(in.Rest());
  what == 1 ? CheckDamagedTable(&in) : CheckRewrite(&in);
}

std::vector<std::string> Seeds() {
  using namespace std::string_literals;
  return {"\0local:///mnt/backups/"s,
          "\0s3://bucket/a%2Fb?endpoint=http://s3.test:9000&region=r&force-path-style=false"s,
          "\1\0"s,
          "\1\1\0\x33\7\2\0\7"s,
          "\1\2\0\x0b\3"s,
          "\2\2\1\0\0\1\3\1\5\2v\0\1\6\1\5\2P\4"s};
}

}  // namespace tikv::fuzz
