// Keys, stored values, write commands and entry heads: what is decoded encodes to the same bytes,
// and encodings keep the order of keys.
#include "e2e/fuzz/input.h"
#include "e2e/fuzz/target.h"
#include "lib/base/bytes.h"
#include "lib/base/check.h"
#include "lib/base/memcomparable.h"
#include "lib/engine/write_batch.h"
#include "proto/raft_cmdpb.pb.h"
#include "server/codec/keys.h"
#include "server/codec/timestamp.h"
#include "server/port/write_command.h"
#include "server/raftstore/apply/entry_data.h"
#include "server/storage/raw/raw_codec.h"

namespace tikv::fuzz {
namespace {

using server::ApiVersion;
using server::RawCodec;
using server::WriteCommand;

bool Before(int order) { return order < 0; }

void Texts(std::string_view text) {
  CHECK(Unhex(Hex(text)) == text);
  if (const auto bytes = Unhex(text)) CHECK_EQ(bytes->size() * 2, text.size());
  std::string_view rest = text;
  if (const auto n = GetVarint(&rest)) {
    std::string again;
    PutVarint(&again, *n);
    std::string_view view = again;
    CHECK(GetVarint(&view) == n);
    CHECK_LE(again.size(), text.size() - rest.size());
  }
  const std::string end = PrefixEnd(text);
  CHECK(end.empty() || end > std::string(text) + "\xff");
}

void Memcomparable(std::string_view a, std::string_view b) {
  const std::string x = EncodeMemcomparable(a), y = EncodeMemcomparable(b);
  CHECK_EQ(x.size(), MemcomparableSize(a.size()));
  CHECK_EQ(Before(a.compare(b)), Before(x.compare(y)));
  CHECK(a == b || !x.starts_with(y));
  std::string_view in = x;
  CHECK(DecodeMemcomparable(&in) == a);
  CHECK(in.empty());
  // Bytes that nobody encoded.
  in = a;
  if (const auto key = DecodeMemcomparable(&in)) {
    CHECK(EncodeMemcomparable(*key) == a.substr(0, a.size() - in.size()));
  } else {
    CHECK_EQ(in.size(), a.size());
  }
}

void RawPairs(ApiVersion version, std::string_view a, std::string_view b, uint64_t expiry) {
  const RawCodec codec(version);
  std::string buffer;
  CHECK(codec.UserKey(codec.Key(a), &buffer) == a);
  CHECK_EQ(Before(a.compare(b)), Before(codec.Key(a).compare(codec.Key(b))));
  CHECK(codec.Bound(a) <= codec.Key(a));
  if (a < b) CHECK(codec.Key(a) < codec.Bound(b));
  if (const auto key = codec.UserKey(a, &buffer)) {
    // A foreign timestamp decodes as well; it is never written.
    CHECK(std::string_view(codec.Key(*key)).substr(0, a.size() - 8) == a.substr(0, a.size() - 8) ||
          a.size() < 8);
  }
  if (!codec.ttl_enabled()) expiry = 0;
  const std::string stored = codec.Value(b, expiry);
  const auto value = codec.Decode(stored);
  CHECK_OK(value);
  CHECK(value->value == b && value->expires_at == expiry && !value->deleted);
  if (const auto foreign = codec.Decode(a); foreign.ok()) CHECK_LE(foreign->value.size(), a.size());
}

// Encodes the operations of a batch again.
class Reencode : public engine::WriteBatch::Visitor {
 public:
  void Put(engine::Cf cf, std::string_view key, std::string_view value) override {
    out.Put(cf, server::StripDataPrefix(key), value);
  }
  void Delete(engine::Cf cf, std::string_view key) override {
    out.Delete(cf, server::StripDataPrefix(key));
  }
  void DeleteRange(engine::Cf cf, std::string_view begin, std::string_view end) override {
    out.DeleteRange(cf, server::StripDataPrefix(begin), server::StripDataPrefix(end));
  }
  WriteCommand out;
};

void Commands(std::string_view bytes) {
  engine::WriteBatch batch;
  batch.Put(engine::Cf::kDefault, "before", "1");
  if (!WriteCommand::AppendTo(bytes, &batch).ok()) {
    CHECK_EQ(batch.count(), 1U);
    return;
  }
  engine::WriteBatch own;
  CHECK_OK(WriteCommand::AppendTo(bytes, &own));
  Reencode again;
  own.ForEach(&again);
  CHECK_EQ(again.out.operations(), own.count());
  CHECK_LE(again.out.byte_size(), bytes.size());  // Varints may be longer than they need.
  engine::WriteBatch second;
  CHECK_OK(WriteCommand::AppendTo(again.out.encoded(), &second));
  CHECK(second.TakeRep() == own.TakeRep());
}

void Entries(std::string_view bytes) {
  const auto kind = server::KindOfEntry(bytes);
  if (const auto write = server::DecodeWriteEntry(bytes); write.ok()) {
    CHECK_OK(kind);
    CHECK(*kind == (write->tables ? server::EntryKind::kIngest : server::EntryKind::kWrite));
    Commands(write->commands);
  }
  raft_cmdpb::AdminRequest request;
  if (const auto admin = server::DecodeAdminEntry(bytes, &request); admin.ok()) {
    CHECK(kind.ok() && *kind == server::EntryKind::kAdmin);
    raft_cmdpb::AdminRequest again;
    const std::string encoded = server::EncodeAdminEntry(admin->version, admin->conf_ver, request);
    const auto same = server::DecodeAdminEntry(encoded, &again);
    CHECK_OK(same);
    CHECK(same->version == admin->version && same->conf_ver == admin->conf_ver);
    CHECK(again.SerializeAsString() == request.SerializeAsString());
  }
}

void Places(std::string_view key, uint64_t number) {
  if (const auto region = server::ParseRegionStateKey(key)) {
    CHECK(server::RegionStateKey(*region) == key);
  }
  CHECK(server::ParseRegionStateKey(server::RegionStateKey(RegionId(number))) == RegionId(number));
  CHECK(server::StripDataPrefix(server::DataKey(key)) == key);
  CHECK(server::DataKey(key) < server::kDataEnd && server::DataEndKey(key) <= server::kDataEnd);
  std::string stamped(key);
  server::AppendTimestamp(&stamped, number);
  CHECK_EQ(server::DecodeTimestamp(stamped), number);
}

}  // namespace

void RunInput(std::string_view bytes) {
  Input in(bytes);
  const size_t what = in.Below(4);
  if (what == 0) return Entries(in.Rest());
  if (what == 1) return Commands(in.Rest());
  const uint64_t number = in.Number();
  const std::string_view a = in.Bytes(), b = in.Bytes();
  Texts(a);
  Memcomparable(a, b);
  for (auto v : {ApiVersion::kV1, ApiVersion::kV1Ttl, ApiVersion::kV2}) RawPairs(v, a, b, number);
  Places(a, number);
}

std::vector<std::string> Seeds() {
  using namespace std::string_literals;
  WriteCommand command;
  command.Put(engine::Cf::kDefault, "key", std::string(300, 'v'));
  command.Delete(engine::Cf::kLock, "");
  command.DeleteRange(engine::Cf::kWrite, "a", "b");
  WriteCommand tables;
  tables.Ingest(engine::Cf::kWrite, "a", "b", "table");
  raft_cmdpb::AdminRequest split;
  split.set_cmd_type(raft_cmdpb::AdminCmdType::BatchSplit);
  split.mutable_splits()->add_requests()->set_split_key("m");
  const std::string region = server::RegionStateKey(RegionId(7));
  const std::string key = EncodeMemcomparable("12345678abc") + std::string(8, '\xff');
  const auto pair = [](std::string_view a, std::string_view b) {
    std::string out = "\x02\x05";
    out.push_back(static_cast<char>(a.size()));
    out.append(a).push_back(static_cast<char>(b.size()));
    return out.append(b);
  };
  return {
      std::string(1, '\1') + command.encoded(),
      std::string(1, '\0') + server::WriteEntryHead(300) + command.encoded(),
      std::string(1, '\0') + server::WriteEntryHead(300, {}, /*tables=*/true) + tables.encoded(),
      std::string(1, '\0') + server::EncodeAdminEntry(2, 3, split),
      pair("abcdefgh", "abcdefg"),
      pair(key, "value"),
      pair(region, region),
      pair("96.5MiB", "7A00FF"),
      pair("\xff\xff", std::string(9, '\xff'))};
}

}  // namespace tikv::fuzz
