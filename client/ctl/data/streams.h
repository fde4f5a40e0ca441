// The files that data commands read and write, and their progress.
#pragma once

#include <absl/status/statusor.h>

#include <chrono>
#include <cstdio>
#include <memory>
#include <string>
#include <string_view>

namespace tikv::client {

using OpenFile = std::unique_ptr<std::FILE, int (*)(std::FILE*)>;

// "-" is standard input.
absl::StatusOr<OpenFile> OpenInput(const std::string& path);

// "-", or another name of that file, such as /dev/stdout.
bool IsStandardOutput(const std::string& path);

// A regular file gets its name only when it is complete.  One that the shell has opened is only
// appended to.
class OutputFile {
 public:
  explicit OutputFile(std::string path) : path_(std::move(path)) {}
  ~OutputFile();
  OutputFile(const OutputFile&) = delete;
  OutputFile& operator=(const OutputFile&) = delete;

  absl::Status Open();
  absl::Status Write(std::string_view bytes);
  absl::Status Finish();

 private:
  absl::Status Failure() const;

  std::string path_;
  std::string partial_;  // Its name until then; empty for a pipe or a device.
  OpenFile file_{nullptr, nullptr};
};

// Counts on standard error, from the first second on.  The total is not known.
class RowCounter {
 public:
  explicit RowCounter(const char* verb) : verb_(verb) {}
  ~RowCounter();

  void Add(uint64_t rows);
  uint64_t rows() const { return rows_; }

 private:
  using Steady = std::chrono::steady_clock;

  const char* const verb_;
  const Steady::time_point began_ = Steady::now();
  Steady::time_point next_line_ = began_ + std::chrono::seconds(1);
  uint64_t rows_ = 0;
  bool on_terminal_ = false;  // A line is showing.
};

}  // namespace tikv::client
