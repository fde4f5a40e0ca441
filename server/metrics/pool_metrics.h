// What a thread pool's tasks wait and take, under the original's names.
#pragma once

#include "lib/env/posix/thread_executor.h"
#include "lib/metrics/metrics.h"

namespace tikv::server {

// The same options, for a pool that is measured.  Clock and registry must outlive the pool.
ThreadPool::Options Measured(ThreadPool::Options options, Clock* clock,
                             metrics::Registry* registry);

// Tasks of the pool that wait and that are done, as of now.
void CollectPool(const ThreadPool& pool, const char* name, metrics::Samples* samples);
// The same, and the gauges that only the read pool has.
void CollectReadPool(const ThreadPool& pool, size_t max_threads, metrics::Samples* samples);

}  // namespace tikv::server
