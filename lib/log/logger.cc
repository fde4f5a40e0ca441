#include "lib/log/logger.h"

#include <cstdio>
#include <cstdlib>
#include <ctime>

#include "lib/base/check.h"

namespace tikv::log {
namespace {

// SetFatalHook takes a plain function, so the logger that it writes to must be reachable from one.
// Never destroyed: a CHECK may fail while the process is being torn down.
Logger* g_fatal_logger = nullptr;

void LogFatal(const char* file, int line, const std::string& message) {
  g_fatal_logger->Write(Level::kFatal, {file, line}, message, {});
  // CHECK would go on to print a line of plain text.
  if (g_fatal_logger->style().json) std::abort();
}

int UtcOffsetMinutes(WallTime time) {
  const time_t seconds = time.seconds();
  tm local = {};
  return localtime_r(&seconds, &local) == nullptr ? 0 : static_cast<int>(local.tm_gmtoff / 60);
}

}  // namespace

Logger::Logger(std::shared_ptr<Output> output, Clock* clock, Level level, Style style)
    : core_(std::make_shared<Core>(std::move(output), clock, level, style)) {}

void Logger::Write(Level level, Source source, std::string_view message,
                   std::initializer_list<Field> fields) const {
  if (core_ == nullptr) return;
  const WallTime now = core_->clock->Wall();
  std::string line = FormatHead(now, UtcOffsetMinutes(now), level, source, message, core_->style);
  for (const Field& field : fields) AppendField(field, &line, core_->style);
  FinishLine(&line, core_->style);
  if (level == Level::kFatal) {
    core_->output->WriteLast(line);
  } else {
    core_->output->Write(std::move(line));
  }
}

void Logger::SetLevel(Level level) {
  if (core_ != nullptr) core_->level.store(level, std::memory_order_relaxed);
}

void Logger::InstallFatalHook() const {
  if (core_ == nullptr) return;
  g_fatal_logger = new Logger(*this);
  SetFatalHook(&LogFatal);
}

void PrintToStderr(std::string_view program, std::string_view message, Style style) {
  std::string line = fmt::format("{}: {}", program, message);
  if (style.json) {
    const WallTime now{std::chrono::system_clock::now().time_since_epoch() / Duration(1)};
    line = FormatHead(now, UtcOffsetMinutes(now), Level::kError, {__FILE__, __LINE__}, line, style);
    FinishLine(&line, style);
  }
  AwaitStderrBacklog();  // The reason for an exit is to be the last line.
  std::fprintf(stderr, "%s\n", line.c_str());
}

}  // namespace tikv::log
