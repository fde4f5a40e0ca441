// Rewriter: turns the pairs of a backup's file into what this store is to keep.
#pragma once

#include <absl/status/statusor.h>

#include <optional>
#include <string>
#include <string_view>

#include "lib/engine/column_family.h"
#include "proto/import_sstpb_service.pb.h"
#include "server/storage/raw/raw_codec.h"

namespace tikv::server {

// Applies a download's rule and range.  Pure.  Not thread-safe.
class Rewriter {
 public:
  enum class Verdict : uint8_t { kKeep, kSkip, kPastEnd };

  // `request` must outlive it.  `region_end` is the end of the file's region, or "" if unknown.
  // With `newest_only`, older records of a key are skipped instead of refused when there is a new
  // timestamp.
  Rewriter(const import_sstpb::DownloadRequest* request, ApiVersion api,
           std::string_view region_end, bool newest_only = false);

  engine::Cf cf() const { return cf_; }
  // Takes the pairs in the file's order.  InvalidArgument for one that this store could not read.
  absl::StatusOr<Verdict> Rewrite(std::string_view data_key, std::string_view value);
  // After kKeep: the pair in its stored form.  Valid as long as the arguments of that call.
  std::string_view key() const { return key_; }
  std::string_view value() const { return value_; }
  // After kKeep of a record with a new timestamp: the old timestamp of its long value, if it has
  // one.
  std::optional<uint64_t> long_value_ts() const { return long_value_ts_; }

 private:
  absl::StatusOr<Verdict> RewriteKey(std::string_view key);
  absl::StatusOr<Verdict> RewriteVersion();
  absl::StatusOr<Verdict> RewriteRawV2();
  // False if an earlier pair, and so a newer version, has become the same key.
  bool SetTimestamp(uint64_t ts);

  const import_sstpb::RewriteRule& rule_;
  const ApiVersion api_;
  const engine::Cf cf_;
  const bool plain_;  // The rule and the range speak of decoded keys.
  const bool newest_only_;
  const std::string& start_;
  std::string end_;  // Excluded; "" = no bound.

  std::string key_;
  std::string previous_key_;
  std::string_view value_;
  std::string record_;
  std::optional<uint64_t> long_value_ts_;
};

}  // namespace tikv::server
