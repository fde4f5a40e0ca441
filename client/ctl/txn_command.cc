#include "client/ctl/txn_command.h"

#include <ctime>
#include <map>
#include <nlohmann/json.hpp>

#include "client/admin/pd_api.h"
#include "client/ctl/cluster_status.h"
#include "client/txn/inspect.h"
#include "client/txn/runtime.h"
#include "lib/base/status.h"

namespace tikv::client {
namespace {

using nlohmann::json;

// The UTC time in a timestamp.
std::string TimeOfTimestamp(uint64_t timestamp) {
  const auto seconds = static_cast<time_t>(PhysicalMs(timestamp) / 1000);
  std::tm t{};
  gmtime_r(&seconds, &t);
  return fmt::format("{:04}-{:02}-{:02}T{:02}:{:02}:{:02}.{:03}Z", t.tm_year + 1900, t.tm_mon + 1,
                     t.tm_mday, t.tm_hour, t.tm_min, t.tm_sec, PhysicalMs(timestamp) % 1000);
}

std::string NameOfOp(kvrpcpb::Op op) {
  if (op == kvrpcpb::Put) return "put";
  if (op == kvrpcpb::Del) return "delete";
  if (op == kvrpcpb::Lock) return "lock";
  if (op == kvrpcpb::Rollback) return "rollback";
  if (op == kvrpcpb::PessimisticLock) return "pessimistic";
  return op == kvrpcpb::SharedLock ? "shared" : kvrpcpb::Op_Name(op);
}

// A field that this program made, for a table.
std::string FieldText(const json& object, const char* name) {
  const json& value = MemberOf(object, name);
  return value.is_string() ? value.get<std::string>() : CellOf(value);
}

class TxnRunner {
 public:
  TxnRunner(const std::shared_ptr<TxnRuntime>& runtime, const TxnCommand& command)
      : runtime_(runtime.get()), client_(runtime), c_(command) {}

  absl::StatusOr<RawOutput> Run() {
    if (c_.verb == "put" || c_.verb == "delete") return Write(c_.verb == "put");
    ASSIGN_OR_RETURN(const std::string key, c_.Parse(c_.key));
    ASSIGN_OR_RETURN(const std::string end, c_.Parse(c_.end));
    if (c_.verb == "mvcc") return ShowVersions(key);
    if (c_.verb == "locks") return ShowLocks(key, end);
    ASSIGN_OR_RETURN(const Snapshot snapshot,
                     c_.at == 0 ? client_.GetSnapshot() : client_.GetSnapshot(c_.at));
    if (c_.verb == "get") {
      ASSIGN_OR_RETURN(const std::optional<std::string> value, snapshot.Get(key));
      return c_.Value(key, value);
    }
    ASSIGN_OR_RETURN(const auto pairs,
                     snapshot.Scan({key, end, c_.reverse, c_.key_only}, c_.limit));
    return c_.Pairs(pairs, c_.key_only);
  }

 private:
  std::string ShowWireKey(std::string_view key) const {
    return c_.Show(runtime_->context()->codec->User(key));
  }

  absl::StatusOr<RawOutput> Write(bool put) {
    if (put && c_.words.size() % 2 != 0) {
      return InvalidArgument("key \"{}\" has no value", Printable(c_.words.back()));
    }
    std::vector<std::string> words;
    for (const std::string& word : c_.words) {
      ASSIGN_OR_RETURN(words.emplace_back(), c_.Parse(word));
    }
    const auto write = [&](Transaction& txn) {
      for (size_t i = 0; i < words.size(); i += put ? 2 : 1) {
        RETURN_IF_ERROR(put ? txn.Put(words[i], words[i + 1]) : txn.Delete(words[i]));
      }
      return absl::OkStatus();
    };
    const auto patience =
        std::chrono::ceil<std::chrono::milliseconds>(runtime_->context()->timeout);
    RETURN_IF_ERROR(client_.Run(write, {.retry_timeout = patience}));
    return c_.Ok();
  }

  // `record`: a lock or a version.  `long_values`: by start_ts.
  template <class Record>
  json DescribeRecord(const Record& record,
                      const std::map<uint64_t, std::string_view>& long_values) const {
    json out = {{"type", NameOfOp(record.type())}, {"start_ts", record.start_ts()}};
    if (record.type() != kvrpcpb::Put) return out;
    const auto it = long_values.find(record.start_ts());
    out["value"] = it != long_values.end() ? c_.Show(it->second) : c_.Show(record.short_value());
    return out;
  }

  absl::StatusOr<RawOutput> ShowVersions(const std::string& key) const {
    using Result = absl::StatusOr<kvrpcpb::MvccInfo>;
    ASSIGN_OR_RETURN(const kvrpcpb::MvccInfo info, runtime_->Wait<Result>([&](auto done) {
      InspectKey(runtime_->context(), key, std::move(done));
    }));
    std::map<uint64_t, std::string_view> long_values;
    for (const kvrpcpb::MvccValue& v : info.values()) long_values[v.start_ts()] = v.value();
    json out = {{"key", c_.Show(key)}, {"lock", nullptr}, {"versions", json::array()}};
    std::string text;
    if (info.has_lock()) {
      json& lock = out["lock"] = DescribeRecord(info.lock(), long_values);
      lock.update({{"primary", ShowWireKey(info.lock().primary())}, {"ttl_ms", info.lock().ttl()}});
      text =
          fmt::format("locked ({}) by transaction {} with primary key \"{}\"\n",
                      FieldText(lock, "type"), info.lock().start_ts(), FieldText(lock, "primary"));
    }
    std::vector<std::vector<std::string>> rows;
    rows.push_back({"COMMIT TS", "TIME", "START TS", "TYPE", "VALUE"});
    for (const kvrpcpb::MvccWrite& write : info.writes()) {
      json version = DescribeRecord(write, long_values);
      version["commit_ts"] = write.commit_ts();
      rows.push_back({FieldText(version, "commit_ts"), TimeOfTimestamp(write.commit_ts()),
                      FieldText(version, "start_ts"), FieldText(version, "type"),
                      FieldText(version, "value")});
      out["versions"].push_back(std::move(version));
    }
    if (rows.size() > 1) text += Align(rows);
    const bool found = !text.empty();
    if (!found) text = fmt::format("key \"{}\" has no lock and no versions\n", c_.Show(key));
    return RawOutput{c_.json ? out.dump() + "\n" : text, found};
  }

  absl::StatusOr<RawOutput> ShowLocks(const std::string& start, const std::string& end) {
    using Result = absl::StatusOr<std::vector<kvrpcpb::LockInfo>>;
    ASSIGN_OR_RETURN(const uint64_t now, client_.CurrentTimestamp());
    ASSIGN_OR_RETURN(const auto locks, runtime_->Wait<Result>([&](auto done) {
      ListLocks(runtime_->context(), start, end, now, c_.limit, std::move(done));
    }));
    std::string lines;
    std::vector<std::vector<std::string>> rows;
    rows.push_back({"KEY", "TYPE", "START TS", "AGE MS", "TTL MS", "PRIMARY"});
    for (const kvrpcpb::LockInfo& lock : locks) {
      const json out = {{"key", ShowWireKey(lock.key())},
                        {"type", NameOfOp(lock.lock_type())},
                        {"start_ts", lock.lock_version()},
                        {"age_ms", PhysicalMs(now) - PhysicalMs(lock.lock_version())},
                        {"ttl_ms", lock.lock_ttl()},
                        {"primary", ShowWireKey(lock.primary_lock())},
                        {"async_commit", lock.use_async_commit()}};
      lines += out.dump() + "\n";
      rows.push_back({FieldText(out, "key"), FieldText(out, "type"), FieldText(out, "start_ts"),
                      FieldText(out, "age_ms"), FieldText(out, "ttl_ms"),
                      FieldText(out, "primary")});
    }
    if (c_.json) return RawOutput{lines};
    return RawOutput{locks.empty() ? "no locks\n" : Align(rows)};
  }

  TxnRuntime* const runtime_;
  TxnClient client_;
  const TxnCommand& c_;
};

}  // namespace

absl::StatusOr<RawOutput> RunTxn(const std::shared_ptr<TxnRuntime>& runtime,
                                 const TxnCommand& command) {
  return TxnRunner(runtime, command).Run();
}

}  // namespace tikv::client
