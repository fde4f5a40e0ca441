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

// Why peers that accept `current` would refuse `next`, or null.
const char* FaultOfRenewal(const Context& current, const Context& next) {
  if (FaultOfDates(current) != nullptr) return nullptr;
  if (const char* fault = FaultOfDates(next)) return fault;
  // A file that is cut between two certificates looks whole.
  const bool breaks_chain = !next.TrustsItself() && current.TrustsItself();
  return breaks_chain ? "its chain no longer leads to a certificate in the CA file" : nullptr;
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
  if (const char* fault = current_ == nullptr ? nullptr : FaultOfRenewal(*current_, *waiting_)) {
    verdict_ = InvalidArgument("certificate {}: {}", options_.files.cert_path, fault);
    return changed;
  }
  verdict_ = absl::OkStatus();
  current_ = std::exchange(waiting_, nullptr);
  return true;
}

absl::Status CheckFiles(const Files& files, Side side) {
  if (files.empty()) return absl::OkStatus();
  return Source({.files = files, .side = files.enabled() ? side : Side::kClient})
      .Current()
      .status();
}

}  // namespace tikv::tls
