#include "client/ctl/backup/workspace.h"

#include <malloc.h>

#include <set>

#include "client/ctl/backup/remote_cluster.h"
#include "lib/base/bytes.h"
#include "lib/base/status.h"
#include "lib/config/units.h"
#include "lib/encryption/key_ring.h"
#include "lib/env/posix/threads.h"

namespace tikv::client {
namespace {

// By default, glibc makes eight arenas for each core of the machine, and each keeps up to 64 MiB
// that it has freed.  A command that runs for long would outgrow any limit as its threads move
// between them.
void LimitFreeMemory() {
  mallopt(M_ARENA_MAX, 4);
  mallopt(M_MMAP_THRESHOLD, 2 << 20);
  mallopt(M_TRIM_THRESHOLD, 4 << 20);
}

}  // namespace

absl::StatusOr<Duration> DurationOption(const char* option, const std::string& text) {
  const absl::StatusOr<Duration> duration = config::ParseDuration(text);
  if (duration.ok() && *duration > Duration::zero() && *duration < std::chrono::years(100))
    return *duration;
  return InvalidArgument("{} takes a duration such as 90s, 12h or 7d, not \"{}\"", option, text);
}

absl::StatusOr<uint64_t> SizeOption(const char* option, const std::string& text, uint64_t least) {
  const absl::StatusOr<config::Size> size = config::ParseSize(text);
  if (size.ok() && size->bytes >= least) return size->bytes;
  return InvalidArgument("{} takes a size of at least {}, such as 2GiB, not \"{}\"", option,
                         HumanBytes(least), text);
}

absl::StatusOr<uint64_t> RateOf(const BackupCommand& command) {
  const absl::StatusOr<config::Size> rate = config::ParseSize(command.rate_limit);
  // BR's flag counts in MB, and a bare 64 would be 64 bytes here.
  if (rate.ok() && (rate->bytes == 0 || rate->bytes >= 16 << 10)) return rate->bytes;
  return InvalidArgument(
      "--rate-limit takes a size per second of at least 16KiB, such as 64MiB, or 0 for no limit");
}

absl::StatusOr<BackupOptions> OptionsOf(const BackupCommand& command) {
  BackupOptions options{.name = command.name, .only = command.only};
  options.once = command.once;
  options.compare = command.compare;
  options.allow_plain = command.allow_plain;
  options.always_hold_gc = command.hold_gc_given;
  if (command.incremental) options.kind = BackupOptions::Kind::kIncremental;
  if (command.new_chain) options.kind = BackupOptions::Kind::kNewChain;
  if (command.compression != "zstd")
    options.compression = command.compression == "lz4" ? backup::LZ4 : backup::SNAPPY;
  ASSIGN_OR_RETURN(options.rate_limit, RateOf(command));
  ASSIGN_OR_RETURN(options.hold_gc, DurationOption("--hold-gc", command.hold_gc));
  return options;
}

absl::StatusOr<RestoreSource> SourceOf(const Catalog& catalog, const BackupCommand& command) {
  // The latest of a former primary is the end of its tenure.
  const auto tenure =
      catalog.succession.LastTenureOf(LeadingNumber(command.cluster_id), catalog.cluster_id);
  if (tenure && *tenure < catalog.succession.generation() && command.name.empty() &&
      command.time.empty())
    return catalog.ChooseSource("", catalog.succession.EndOf(*tenure), command.only);
  if (command.time.empty()) return catalog.ChooseSource(command.name, std::nullopt, command.only);
  ASSIGN_OR_RETURN(const uint64_t ts, ParseTime(command.time));
  return catalog.ChooseSource("", ts, command.only);
}

absl::StatusOr<std::unique_ptr<ClusterLink>> ConnectTo(const Common& common,
                                                       const BackupCommand& command) {
  ASSIGN_OR_RETURN(const Duration patience, DurationOption("--retry-for", command.retry_for));
  return ClusterLink::Connect(NewRemoteCluster(common), patience);
}

absl::StatusOr<RestoreSource> Workspace::SourceToRestore(Catalog* catalog,
                                                         const BackupCommand& command) {
  if (command.time.empty()) return SourceOf(*catalog, command);
  ASSIGN_OR_RETURN(const uint64_t ts, ParseTime(command.time));
  return catalog->ChooseIntact(ts, command.only, [this](const Manifest& backup) {
    return repository->ReadDetails(backup).status();
  });
}

absl::Status Workspace::Open(const BackupCommand& command, const std::string& folder) {
  ASSIGN_OR_RETURN(const Duration patience, DurationOption("--retry-for", command.retry_for));
  // A detached promotion is for a lost bucket too.
  const Duration bucket_patience =
      command.detach ? std::min<Duration>(patience, std::chrono::seconds(5)) : patience;
  ASSIGN_OR_RETURN(objstore::Location location, objstore::ParseLocation(command.url));
  location = objstore::Below(std::move(location), folder);
  auto store = connector.Open(
      location, [] { return false; }, bucket_patience);
  RETURN_IF_ERROR(connector.PrepareForStores(&location, command.send_credentials));
  std::vector<std::string> keys(1);
  if (!command.key_file.empty()) {
    ASSIGN_OR_RETURN(keys.front(), encryption::ReadKeyFile(&files, command.key_file));
  }
  if (!command.previous_key_file.empty()) {
    ASSIGN_OR_RETURN(keys.emplace_back(),
                     encryption::ReadKeyFile(&files, command.previous_key_file));
  }
  if (command.allow_plain) keys.emplace_back();
  repository.emplace(std::move(store), std::move(location), std::move(keys), &PosixThreads());
  ASSIGN_OR_RETURN(const uint64_t memory,
                   SizeOption("--memory-limit", command.memory_limit, 256 << 20));
  repository->set_memory_limit(memory);
  LimitFreeMemory();
  return absl::OkStatus();
}

std::string Workspace::JsonOutput(nlohmann::json result) {
  if (const std::string warnings = progress.Warnings(); !warnings.empty())
    result["warning"] = warnings;
  // One line for each member, since the operator reads only the last lines of a log.
  std::string text;
  for (const auto& member : result.items())
    text += fmt::format("{}\n  \"{}\": {}", text.empty() ? "{" : ",", member.key(),
                        JsonText(member.value()));
  return text + "\n}\n";
}

}  // namespace tikv::client
