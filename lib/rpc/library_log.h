// The gRPC library's own messages, which it would print to standard error in a form of its own.
#pragma once

#include <grpc/support/log.h>

#include "lib/log/logger.h"

namespace tikv::rpc {

// From now on they go to `logger`.  Call it once, before the first channel is made; the logger's
// clock must live as long as any channel.
inline void SendLibraryLogTo(const log::Logger& logger) {
  // Never destroyed: the library's threads outlive main.
  static const log::Logger* const target = new log::Logger(logger);
  gpr_set_log_function([](gpr_log_func_args* args) {
    const log::Level level =
        args->severity == GPR_LOG_SEVERITY_ERROR ? log::Level::kWarn : log::Level::kDebug;
    if (target->Enabled(level)) target->Write(level, {args->file, args->line}, args->message, {});
  });
}

}  // namespace tikv::rpc
