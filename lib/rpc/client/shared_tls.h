// The driver's use of OpenSSL, in a process that may fork and may have several clients.
#pragma once

#include <memory>

#include "lib/tls/source.h"

namespace tikv::rpc {

// While one exists, `fork` waits.  A child would otherwise inherit OpenSSL's global locks in the
// hands of a thread that it does not have.  They may be nested, but no user's code may run inside.
class ForkBarrier {
 public:
  explicit ForkBarrier(bool needed = true);
  ~ForkBarrier();
  ForkBarrier(const ForkBarrier&) = delete;
  ForkBarrier& operator=(const ForkBarrier&) = delete;

 private:
  const bool needed_;
};

// Frees what OpenSSL keeps for the calling thread.  The thread's exit would do that too, but with
// no barrier.
void ReleaseTlsOfThread();

// The same object for all who have these paths at one time, so that a client can open a watch while
// its files are being renewed.  Null without files.  Use it behind a ForkBarrier.
std::shared_ptr<tls::Source> SharedTlsSource(const tls::Files& files);
// OK if that source is usable, or if there are no files.
absl::Status CheckSharedTls(const tls::Files& files);

}  // namespace tikv::rpc
