#include "lib/config/expected_identity.h"

#include <absl/strings/cord.h>
#include <sysexits.h>

#include "lib/base/bytes.h"
#include "lib/base/status.h"
#include "lib/env/file_system.h"

namespace tikv::config {
namespace {

// Payloads that mark a status.
constexpr char kNoIdentity[] = "tikv/no-identity";
constexpr char kOtherIdentity[] = "tikv/other-identity";

absl::StatusOr<uint64_t> ParseExpectedId(const char* variable, const std::string& text) {
  const uint64_t id = ParseDecimal(text).value_or(0);
  if (id != 0 || text.empty()) return id;
  return InvalidArgument("{}=\"{}\": expected a positive decimal id", variable, text);
}

std::string DescribeIdentity(const DataIdentity& identity, std::string_view kind) {
  const std::string server = identity.server_id == 0
                                 ? fmt::format("a {}", kind)
                                 : fmt::format("{} {}", kind, identity.server_id);
  if (identity.cluster_id == 0) return server;
  return fmt::format("{} of cluster {}", server, identity.cluster_id);
}

absl::Status WithMark(absl::Status status, const char* mark) {
  status.SetPayload(mark, absl::Cord());
  return status;
}

}  // namespace

absl::StatusOr<DataIdentity> ExpectedIdentity(std::string (*lookup)(const char*),
                                              const char* cluster_variable,
                                              const char* server_variable) {
  DataIdentity identity;
  ASSIGN_OR_RETURN(identity.cluster_id,
                   ParseExpectedId(cluster_variable, lookup(cluster_variable)));
  ASSIGN_OR_RETURN(identity.server_id, ParseExpectedId(server_variable, lookup(server_variable)));
  return identity;
}

absl::Status CheckDataIdentity(const DataIdentity& expected, const DataIdentity& found,
                               std::string_view kind, const std::string& data_dir) {
  if (expected.empty()) return absl::OkStatus();
  if (found.empty()) {
    return WithMark(FailedPrecondition("data directory {} has no identity, but should hold the "
                                       "data of {}: restore its disk, or replace the {}",
                                       data_dir, DescribeIdentity(expected, kind), kind),
                    kNoIdentity);
  }
  const auto differ = [](uint64_t a, uint64_t b) { return a != 0 && b != 0 && a != b; };
  if (differ(expected.cluster_id, found.cluster_id) ||
      differ(expected.server_id, found.server_id)) {
    return WithMark(FailedPrecondition("data directory {} belongs to {}, but should hold the data "
                                       "of {}: attach the right disk",
                                       data_dir, DescribeIdentity(found, kind),
                                       DescribeIdentity(expected, kind)),
                    kOtherIdentity);
  }
  return absl::OkStatus();
}

absl::Status CheckNoData(FileSystem* fs, const std::string& dir, DataIn where,
                         std::string_view log_file) {
  const absl::StatusOr<std::vector<std::string>> names = fs->List(dir);
  if (!names.ok()) return absl::IsNotFound(names.status()) ? absl::OkStatus() : names.status();
  for (const std::string& name : *names) {
    const std::string path = JoinPath(dir, name);
    if (name == "lost+found" || name.starts_with('.') || log_file.starts_with(path + "/")) continue;
    const absl::StatusOr<std::vector<std::string>> inside = fs->List(path);
    const bool is_file = absl::IsInternal(inside.status()) && !fs->Exists(path + "/.");
    if (is_file ? where == DataIn::kSubfolders : inside.ok() && inside->empty()) continue;
    return DataLoss(
        "{} holds data, but the server's identity is missing: the directory is damaged or belongs "
        "to another kind of server",
        path);
  }
  return absl::OkStatus();
}

int ExitCodeOf(const absl::Status& status) {
  if (status.GetPayload(kNoIdentity)) return EX_NOINPUT;
  return status.GetPayload(kOtherIdentity) ? EX_DATAERR : 1;
}

}  // namespace tikv::config
