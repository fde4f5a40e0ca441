// A program that imports keys through the stores' ImportSST service, for a watch to report.
#pragma once

#include <map>
#include <memory>
#include <string>

#include "client/watch/context.h"
#include "e2e/sim/world/cluster.h"
#include "proto/import_sstpb_service.pb.h"

namespace tikv::sim {

// Imports a few new keys at a time, between those of the workloads, and never retries.  Runs on the
// context's strand, which must stop before this is destroyed.
class Importing {
 public:
  // Timestamps of one import.
  struct Times {
    uint64_t begin_ts = 0;                  // Before it was sent.
    uint64_t acknowledged_ts = UINT64_MAX;  // PD's last one when it had succeeded.
  };

  // Starts by itself.
  Importing(Cluster* cluster, const client::WatchContext& context);

  // No further import begins.
  void Stop() { stopping_ = true; }
  bool stopped() const { return stopped_; }
  // REQUIRES: it has sent that key.
  const Times& TimesOf(const std::string& key) const {
    return std::prev(imports_.upper_bound(key))->second;
  }

 private:
  class WriteHandler;

  void Pause();
  void Locate();
  void Write(const client::PdRegion& region);
  void Ingest(const import_sstpb::WriteResponse& written);
  rpc::CallOptions NewCall() const;

  Cluster& cluster_;
  const client::WatchContext context_;
  Random random_;
  std::map<std::string, Times> imports_;  // By the prefix of their keys.
  bool stopping_ = false;
  bool stopped_ = false;

  // Of the import under way.
  std::string prefix_;
  std::shared_ptr<rpc::Channel> leader_;
  std::shared_ptr<rpc::ClientStream> stream_;
  import_sstpb::IngestRequest ingest_;
};

}  // namespace tikv::sim
