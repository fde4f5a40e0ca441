// Source: the one loader of TLS files, for incoming and outgoing connections.
#pragma once

#include <absl/status/statusor.h>

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "lib/base/mutex.h"
#include "lib/tls/context.h"
#include "lib/tls/files.h"

namespace tikv::tls {

// What a Source loads, and whom it tells.
struct SourceOptions {
  Files files;
  Pem texts;  // Each that is not empty stands in for its file.
  Side side = Side::kClient;
  Context::Prepare prepare;
  // Told once of each change after the first load: OK, or why the old files stay in use.  Runs
  // within Current, which it must not call.
  std::function<void(const absl::Status&)> on_reload;
  std::chrono::milliseconds interval{1'000};  // Between two looks at the files.
};

// Follows the files, and keeps the last usable ones whatever becomes of them.  Thread-safe.
class Source {
 public:
  // Reads the files.
  explicit Source(SourceOptions options);

  // What a new connection is to use: the same object for as long as the files stay the same.
  // InvalidArgument, which names a file, only if they have never been usable.
  absl::StatusOr<std::shared_ptr<const Context>> Current();

 private:
  // False if nothing has changed since the last look.
  bool Reload() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const SourceOptions options_;
  Mutex mutex_;
  std::chrono::steady_clock::time_point next_look_ ABSL_GUARDED_BY(mutex_);
  std::optional<absl::StatusOr<Pem>> seen_ ABSL_GUARDED_BY(mutex_);  // At the last look.
  absl::Status verdict_ ABSL_GUARDED_BY(mutex_);                     // On what was seen.
  std::shared_ptr<const Context> current_ ABSL_GUARDED_BY(mutex_);
  // What was seen, while it is held back because peers would refuse its certificate.
  std::shared_ptr<const Context> waiting_ ABSL_GUARDED_BY(mutex_);
};

// For a quick error at the start.  OK if the files are usable, or if there are none.  A server
// without a certificate only connects to others with them.
absl::Status CheckFiles(const Files& files, Side side);

// Warns of files with which a server starts, but which its peers will probably refuse.  It may
// serve once they are replaced.  `strict` is for --config-check: unusable files are an error then,
// and unreadable ones a warning, since the check may run on another machine.
absl::Status ReviewServerFiles(const Files& files, bool strict, std::vector<std::string>* warnings);

// Why peers refuse the dates of its certificate now, as a static text, or null.
const char* FaultOfDates(const Context& context);

}  // namespace tikv::tls
