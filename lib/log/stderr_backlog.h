// Orders direct writes to standard error after the log lines that are queued for it.
#pragma once

namespace tikv::log {

// Waits until every line given to a StderrOutput so far has been written, but at most a second.
void AwaitStderrBacklog();

}  // namespace tikv::log
