#include "lib/log/output.h"

#include <spdlog/async.h>
#include <spdlog/async_logger.h>
#include <spdlog/sinks/null_sink.h>
#include <spdlog/sinks/rotating_file_sink.h>
#include <spdlog/sinks/stdout_sinks.h>

#include <atomic>
#include <chrono>
#include <filesystem>
#include <thread>

#include "lib/base/status.h"
#include "lib/log/file_output.h"

namespace tikv::log {
namespace {

// A process that is about to end does not wait longer for a stuck disk or pipe.
void AwaitAtMostASecond(const std::function<bool()>& done) {
  for (int ms = 0; ms < 1'000 && !done(); ++ms) {
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
  }
}

// As a logger's last sink, it counts the lines that the others have had.
struct LineCounter : spdlog::sinks::null_sink_st {
  void sink_it_(const spdlog::details::log_msg&) override { ++lines; }

  std::atomic<size_t> lines{0};
};

// spdlog's asynchronous logger: a bounded queue of finished lines and one thread that writes.
class SpdlogOutput : public Output {
 public:
  explicit SpdlogOutput(spdlog::sink_ptr sink, size_t queued_lines = kQueuedLines)
      : sink_(std::move(sink)) {
    sink_->set_pattern("%v");
    pool_ = std::make_shared<spdlog::details::thread_pool>(queued_lines, 1);
    logger_ =
        std::make_shared<spdlog::async_logger>("", spdlog::sinks_init_list{sink_, written_}, pool_,
                                               spdlog::async_overflow_policy::overrun_oldest);
    logger_->set_level(spdlog::level::trace);
    logger_->flush_on(spdlog::level::trace);  // In the writing thread, after each line.
    // A full disk is not the program's end, and its own report would come in a flood.
    logger_->set_error_handler([](const std::string&) {});
  }

  void Write(std::string line) override {
    ++submitted_;
    logger_->log(spdlog::level::info, spdlog::string_view_t(line));
  }

  void WriteLast(std::string_view line) override {
    // An empty queue is not enough: the last line taken from it may not be written yet.
    const size_t earlier = submitted_;
    AwaitAtMostASecond([&] { return written_->lines + pool_->overrun_counter() >= earlier; });
    try {
      sink_->log(spdlog::details::log_msg("", spdlog::level::critical,
                                          spdlog::string_view_t(line.data(), line.size())));
      sink_->flush();
    } catch (const std::exception&) {  // The process ends anyway, and stderr gets the message too.
    }
  }

 private:
  spdlog::sink_ptr sink_;
  std::atomic<size_t> submitted_{0};
  const std::shared_ptr<LineCounter> written_ = std::make_shared<LineCounter>();
  std::shared_ptr<spdlog::details::thread_pool> pool_;  // Its destructor writes what is queued.
  std::shared_ptr<spdlog::async_logger> logger_;
};

// Lines on their way to standard error. Those that a full queue dropped stay counted.
std::atomic<int64_t> g_stderr_backlog{0};

class CountingStderrSink : public spdlog::sinks::stderr_sink_mt {
 public:
  void log(const spdlog::details::log_msg& message) override {
    spdlog::sinks::stderr_sink_mt::log(message);
    --g_stderr_backlog;
  }
};

class CountingStderrOutput : public SpdlogOutput {
 public:
  explicit CountingStderrOutput(size_t queued_lines)
      : SpdlogOutput(std::make_shared<CountingStderrSink>(), queued_lines) {}
  void Write(std::string line) override {
    ++g_stderr_backlog;
    SpdlogOutput::Write(std::move(line));
  }
  void WriteLast(std::string_view line) override {
    ++g_stderr_backlog;
    SpdlogOutput::WriteLast(line);
  }
};

constexpr int kMostBackups = 1000;

void DeleteOld(const std::string& path, int backups, std::chrono::hours age) {
  const auto oldest = std::filesystem::file_time_type::clock::now() - age;
  for (int i = 1; i <= backups; ++i) {
    std::error_code error;  // Missing files among them: those after a gap may be old, too.
    const std::string name = RotatedName(path, i);
    const auto written = std::filesystem::last_write_time(name, error);
    if (!error && written < oldest) std::filesystem::remove(name, error);
  }
}

class CallingOutput : public Output {
 public:
  explicit CallingOutput(std::function<void(std::string_view)> write) : write_(std::move(write)) {}
  void Write(std::string line) override { write_(line); }
  void WriteLast(std::string_view line) override { write_(line); }

 private:
  std::function<void(std::string_view)> write_;
};

}  // namespace

std::shared_ptr<Output> StderrOutput(size_t queued_lines) {
  return std::make_shared<CountingStderrOutput>(queued_lines);
}

void AwaitStderrBacklog() {
  AwaitAtMostASecond([] { return g_stderr_backlog <= 0; });
}

std::string RotatedName(const std::string& path, int number) {
  return spdlog::sinks::rotating_file_sink_mt::calc_filename(path, static_cast<size_t>(number));
}

absl::StatusOr<std::shared_ptr<Output>> FileOutput(const LogFileOptions& options) {
  const int backups = options.max_backups > 0 ? options.max_backups : kMostBackups;
  spdlog::file_event_handlers handlers;
  if (options.max_days > 0) {
    handlers.after_open = [options, backups](const spdlog::filename_t&, std::FILE*) {
      DeleteOld(options.path, backups, std::chrono::hours(24) * options.max_days);
    };
  }
  try {
    const size_t limit = options.max_size_bytes == 0 ? SIZE_MAX : options.max_size_bytes;
    return std::make_shared<SpdlogOutput>(std::make_shared<spdlog::sinks::rotating_file_sink_mt>(
        options.path, limit, static_cast<size_t>(backups), /*rotate_on_open=*/false, handlers));
  } catch (const spdlog::spdlog_ex& e) {
    return InvalidArgument("cannot open the log file {}: {}", options.path, e.what());
  }
}

std::shared_ptr<Output> FunctionOutput(std::function<void(std::string_view)> write) {
  return std::make_shared<CallingOutput>(std::move(write));
}

}  // namespace tikv::log
