// The figures of parts that keep no metrics themselves, under the names of TiKV's dashboards.
#pragma once

#include "lib/metrics/metrics.h"

namespace tikv::server {

class AdmissionController;
class TtlFilterFactory;
class TxnStorage;

void CollectAllocator(metrics::Samples* samples);
void CollectExpired(const TtlFilterFactory& filter, metrics::Samples* samples);
void CollectTransactions(TxnStorage* storage, metrics::Samples* samples);
void CollectRejections(const AdmissionController& admission, metrics::Samples* samples);

}  // namespace tikv::server
