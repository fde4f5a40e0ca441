#include "lib/tls/source.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <ctime>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "lib/base/status.h"

namespace tikv::tls {
namespace {

constexpr off_t kMaxFileBytes = 4 << 20;  // Twenty times a system's bundle of authorities.

absl::StatusOr<std::string> ReadOpenFile(int fd) {
  struct stat about {};
  if (fstat(fd, &about) != 0) return InvalidArgument("{}", std::strerror(errno));
  if (!S_ISREG(about.st_mode)) return InvalidArgument("it is not a regular file");
  if (about.st_size > kMaxFileBytes) return InvalidArgument("it is larger than 4 MiB");
  std::string text(static_cast<size_t>(about.st_size), '\0');
  const ssize_t size = read(fd, text.data(), text.size());
  if (size < 0) return InvalidArgument("{}", std::strerror(errno));
  text.resize(static_cast<size_t>(size));
  return text;
}

// Leaves a text that was given as it is.
absl::Status ReadPart(std::string_view part, const std::string& path, std::string* text) {
  if (path.empty() || !text->empty()) return absl::OkStatus();
  // Without O_NONBLOCK, a named pipe would keep an event loop waiting for its writer.
  const int fd = open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK);
  if (fd < 0) return InvalidArgument("{} {}: {}", part, path, std::strerror(errno));
  absl::StatusOr<std::string> contents = ReadOpenFile(fd);
  close(fd);
  if (!contents.ok()) return Annotate(contents.status(), fmt::format("{} {}", part, path));
  *text = *std::move(contents);
  return absl::OkStatus();
}

absl::StatusOr<Pem> ReadParts(const Files& files, Pem pem) {
  RETURN_IF_ERROR(ReadPart("certificate", files.cert_path, &pem.cert));
  RETURN_IF_ERROR(ReadPart("private key", files.key_path, &pem.key));
  RETURN_IF_ERROR(ReadPart("CA certificate", files.ca_path, &pem.ca));
  return pem;
}

// The results of all checks that a peer would make, always in the same order.
std::vector<absl::Status> CheckAsPeer(const Context& context, const Files& files) {
  const char* dates = FaultOfDates(context);
  std::vector<absl::Status> results = {
      dates == nullptr ? absl::OkStatus() : InvalidArgument("{}", dates), context.CheckUsage(),
      context.CheckChain(), context.CheckName(files.own_names)};
  for (const std::string& host : files.own_hosts) results.push_back(context.CheckHost(host));
  for (absl::Status& result : results) result = Annotate(result, "certificate " + files.cert_path);
  return results;
}

// Why peers that accept `current` would refuse `next`.  A check that both fail does not count:
// peers may have other authorities, for example.
absl::Status CheckRenewal(const Context& current, const Context& next, const Files& files) {
  if (FaultOfDates(current) != nullptr) return absl::OkStatus();
  const std::vector<absl::Status> before = CheckAsPeer(current, files);
  const std::vector<absl::Status> after = CheckAsPeer(next, files);
  for (size_t i = 0; i < after.size(); ++i) {
    if (before[i].ok() && !after[i].ok()) return after[i];
  }
  return absl::OkStatus();
}

}  // namespace

const char* FaultOfDates(const Context& context) {
  if (context.pem().cert.empty()) return nullptr;
  const ValidityPeriod& period = context.validity().certificate;
  const int64_t now = std::time(nullptr);
  if (now < period.start) return "it is not valid yet";
  return now >= period.expiry ? "it has expired" : nullptr;
}

Source::Source(SourceOptions options) : options_(std::move(options)) {
  const MutexLock lock(&mutex_);
  Reload();
}

absl::StatusOr<std::shared_ptr<const Context>> Source::Current() {
  const MutexLock lock(&mutex_);
  const bool due = current_ == nullptr || std::chrono::steady_clock::now() >= next_look_;
  if (due && Reload() && options_.on_reload) options_.on_reload(verdict_);
  if (current_ == nullptr) return verdict_;
  return current_;
}

// By their contents, so that a file that could not be read for a while is not missed.
bool Source::Reload() {
  next_look_ = std::chrono::steady_clock::now() + options_.interval;
  absl::StatusOr<Pem> pem = ReadParts(options_.files, options_.texts);
  const bool changed = !seen_.has_value() || *seen_ != pem;
  if (changed) {
    auto made = pem.ok() ? Context::Make(*pem, options_.files, options_.side, options_.prepare)
                         : pem.status();
    verdict_ = made.status();
    waiting_ = made.value_or(nullptr);
    seen_.emplace(std::move(pem));
  }
  if (waiting_ == nullptr) return changed;
  if (current_ != nullptr) verdict_ = CheckRenewal(*current_, *waiting_, options_.files);
  if (!verdict_.ok()) return changed;
  current_ = std::exchange(waiting_, nullptr);
  return true;
}

absl::Status CheckFiles(const Files& files, Side side) {
  if (files.empty()) return absl::OkStatus();
  return Source({.files = files, .side = files.enabled() ? side : Side::kClient})
      .Current()
      .status();
}

absl::Status ReviewServerFiles(const Files& files, bool strict,
                               std::vector<std::string>* warnings) {
  if (!files.enabled()) return absl::OkStatus();
  const absl::StatusOr<Pem> pem = ReadParts(files, {});
  if (!pem.ok()) {
    if (strict) warnings->push_back(fmt::format("cannot check the {}", Message(pem.status())));
    return absl::OkStatus();
  }
  const auto context = Context::Make(*pem, files, Side::kServer);
  if (!context.ok()) return strict ? context.status() : absl::OkStatus();
  for (const absl::Status& result : CheckAsPeer(**context, files)) {
    if (result.ok()) continue;
    warnings->push_back(fmt::format("{}; expect peers to refuse it", Message(result)));
    break;
  }
  return absl::OkStatus();
}

}  // namespace tikv::tls
