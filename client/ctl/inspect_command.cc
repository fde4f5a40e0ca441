#include "client/ctl/inspect_command.h"

#include <ctime>
#include <map>
#include <nlohmann/json.hpp>

#include "client/admin/pd_api.h"
#include "client/ctl/cluster_status.h"
#include "client/ctl/command_line.h"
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

class Inspector {
 public:
  Inspector(const std::shared_ptr<TxnRuntime>& runtime, const InspectCommand& command)
      : runtime_(runtime.get()), client_(runtime), c_(command) {}

  absl::StatusOr<RawOutput> Run() {
    ASSIGN_OR_RETURN(const std::string key, c_.ParseKey(c_.key));
    ASSIGN_OR_RETURN(const std::string end, c_.ParseKey(c_.end));
    return c_.verb == "mvcc" ? ShowVersions(key) : ShowLocks(key, end);
  }

 private:
  std::string ShowWireKey(std::string_view key) const {
    return c_.Show(runtime_->context()->codec->User(key));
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
    ASSIGN_OR_RETURN(auto locks, runtime_->Wait<Result>([&](auto done) {
      ListLocks(runtime_->context(), start, end, now, c_.limit + 1, std::move(done));
    }));
    if (locks.size() > c_.limit) {
      locks.resize(c_.limit);
      if (!ErrorsMixWithOutput())
        fmt::print(stderr, "tikv-ctl: there are more than {} locks; raise --limit\n", c_.limit);
    }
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
  const InspectCommand& c_;
};

}  // namespace

absl::StatusOr<RawOutput> RunInspect(const std::shared_ptr<TxnRuntime>& runtime,
                                     const InspectCommand& command) {
  return Inspector(runtime, command).Run();
}

}  // namespace tikv::client
