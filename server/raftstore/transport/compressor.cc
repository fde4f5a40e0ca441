#include "server/raftstore/transport/compressor.h"

#include "lib/rpc/gzip.h"

namespace tikv::server {
namespace {

metrics::Counter& CompressionBytes(metrics::Registry* registry, const char* type) {
  return registry->AddCounter("tikv_server_raft_compression_bytes_total",
                              "Bytes of Raft messages and snapshots before and after compression.",
                              {"type", type});
}

}  // namespace

Compressor::Compressor(size_t min_bytes, std::function<bool(StoreId)> is_near,
                       metrics::Registry* registry)
    : min_bytes_(min_bytes),
      is_near_(std::move(is_near)),
      input_(CompressionBytes(registry, "input")),
      output_(CompressionBytes(registry, "output")) {}

void Compressor::Announce(rpc::CallOptions* options) {
  options->metadata.emplace_back("grpc-encoding", "gzip");
}

void Compressor::MaybeCompress(StoreId to, std::string* framed) const {
  if (framed->size() < min_bytes_ || is_near_(to)) return;
  input_.Add(framed->size());
  rpc::CompressFramed(framed);
  output_.Add(framed->size());
}

}  // namespace tikv::server
