// Structured logging:
//
//   LOG_INFO(log_, "became leader", {"region_id", region_id}, {"term", term});
//
// The arguments are not evaluated while the level is off.
#pragma once

#include <atomic>
#include <initializer_list>
#include <memory>
#include <string_view>

#include "lib/log/format.h"
#include "lib/log/output.h"

namespace tikv::log {

// A handle to where one program (or simulated node) logs; cheap to copy, passed by constructor.
// Thread-safe.  The default one discards everything.
class Logger {
 public:
  Logger() = default;
  // `clock` must outlive this logger and its copies.
  Logger(std::shared_ptr<Output> output, Clock* clock, Level level = Level::kInfo,
         Style style = {});

  bool Enabled(Level level) const {
    return core_ != nullptr && level >= core_->level.load(std::memory_order_relaxed);
  }
  // Whatever the level is: the macros below ask Enabled first.
  void Write(Level level, Source source, std::string_view message,
             std::initializer_list<Field> fields) const;

  Style style() const { return core_ == nullptr ? Style() : core_->style; }

  // At any time, for all copies.
  void SetLevel(Level level);

  // From now on a failed CHECK writes its message here before the process aborts.  One logger per
  // process can have that role.
  void InstallFatalHook() const;

 private:
  struct Core {
    Core(std::shared_ptr<Output> o, Clock* c, Level l, Style s)
        : output(std::move(o)), clock(c), style(s), level(l) {}
    const std::shared_ptr<Output> output;
    Clock* const clock;
    const Style style;
    std::atomic<Level> level;
  };

  std::shared_ptr<Core> core_;
};

// One line straight to standard error, for what people must see even if there is no log, such as
// why a start failed: "PROGRAM: MESSAGE", or an error in the log's form if that is JSON.
void PrintToStderr(std::string_view program, std::string_view message, Style style);

}  // namespace tikv::log

#define TIKV_LOG(logger, level, message, ...)                                 \
  do {                                                                        \
    const ::tikv::log::Logger& tikv_logger = (logger);                        \
    if (tikv_logger.Enabled(level)) {                                         \
      tikv_logger.Write(level, {__FILE__, __LINE__}, message, {__VA_ARGS__}); \
    }                                                                         \
  } while (false)

#define LOG_DEBUG(logger, message, ...) \
  TIKV_LOG(logger, ::tikv::log::Level::kDebug, message, __VA_ARGS__)
#define LOG_INFO(logger, message, ...) \
  TIKV_LOG(logger, ::tikv::log::Level::kInfo, message, __VA_ARGS__)
#define LOG_WARN(logger, message, ...) \
  TIKV_LOG(logger, ::tikv::log::Level::kWarn, message, __VA_ARGS__)
#define LOG_ERROR(logger, message, ...) \
  TIKV_LOG(logger, ::tikv::log::Level::kError, message, __VA_ARGS__)
// Written even at the levels error and fatal: about settings that do not do what they say.
#define LOG_WARN_ALWAYS(logger, message, ...) \
  (logger).Write(::tikv::log::Level::kWarn, {__FILE__, __LINE__}, message, {__VA_ARGS__})
// Only logs: a line that somebody must act on.  Ending the process is CHECK's business.
#define LOG_FATAL(logger, message, ...) \
  TIKV_LOG(logger, ::tikv::log::Level::kFatal, message, __VA_ARGS__)
