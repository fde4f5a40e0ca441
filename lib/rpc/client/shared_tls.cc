#include "lib/rpc/client/shared_tls.h"

#include <openssl/crypto.h>
#include <pthread.h>

#include <array>
#include <cstdio>
#include <map>

#include "lib/base/status.h"
#include "lib/rpc/transport.h"

namespace tikv::rpc {
namespace {

pthread_rwlock_t fork_lock = PTHREAD_RWLOCK_INITIALIZER;  // glibc's default lets readers nest.

[[gnu::constructor]] void GuardForks() {
  pthread_atfork([] { pthread_rwlock_wrlock(&fork_lock); },
                 [] { pthread_rwlock_unlock(&fork_lock); },
                 [] { pthread_rwlock_init(&fork_lock, nullptr); });
}

void ReportReload(const absl::Status& status) {
  if (status.ok()) return;
  std::fprintf(stderr, "tikv: cannot load the new TLS files, keeping the old ones: %s\n",
               std::string(Message(status)).c_str());
}

struct SharedSources {
  Mutex mutex;
  std::map<std::array<std::string, 3>, std::weak_ptr<tls::Source>> by_paths ABSL_GUARDED_BY(mutex);
};

}  // namespace

ForkBarrier::ForkBarrier(bool needed) : needed_(needed) {
  if (needed_) pthread_rwlock_rdlock(&fork_lock);
}

ForkBarrier::~ForkBarrier() {
  if (needed_) pthread_rwlock_unlock(&fork_lock);
}

void ReleaseTlsOfThread() {
  const ForkBarrier barrier;
  OPENSSL_thread_stop();
}

std::shared_ptr<tls::Source> SharedTlsSource(const tls::Files& files) {
  if (files.empty()) return nullptr;
  const ForkBarrier barrier;
  static SharedSources& sources = *new SharedSources;
  const MutexLock lock(&sources.mutex);
  std::erase_if(sources.by_paths, [](const auto& entry) { return entry.second.expired(); });
  std::weak_ptr<tls::Source>& known =
      sources.by_paths[{files.ca_path, files.cert_path, files.key_path}];
  if (std::shared_ptr<tls::Source> source = known.lock()) return source;
  // No interval: a new client must have the files as they are now.
  std::shared_ptr<tls::Source> source(new tls::Source({.files = files,
                                                       .prepare = PrepareForTransport,
                                                       .on_reload = ReportReload,
                                                       .interval = {}}),
                                      [](const tls::Source* last) {
                                        const ForkBarrier while_freeing;
                                        delete last;
                                      });
  known = source;
  ReleaseTlsOfThread();
  return source;
}

absl::Status CheckSharedTls(const tls::Files& files) {
  if (files.empty()) return absl::OkStatus();
  const ForkBarrier barrier;
  absl::Status status = SharedTlsSource(files)->Current().status();
  ReleaseTlsOfThread();
  return status;
}

}  // namespace tikv::rpc
