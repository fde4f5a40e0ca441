#include "server/control/format_tracker.h"

#include <absl/strings/numbers.h>

#include <algorithm>
#include <utility>

#include "lib/base/cluster_format.h"
#include "lib/base/status.h"
#include "protocol/announcement.h"
#include "server/codec/keys.h"

namespace tikv::server {

absl::StatusOr<int> ReadRecordedFormat(const engine::Reader& engine) {
  std::string text;
  ASSIGN_OR_RETURN(const bool found, engine.Get(engine::Cf::kRaft, kClusterFormatKey, &text));
  int format = 0;
  if (found && !absl::SimpleAtoi(text, &format)) {
    return DataLoss("the record of the cluster format is damaged");
  }
  return format;
}

FormatTracker::FormatTracker(engine::KvEngine* engine, Executor* strand,
                             std::function<void(Callback<Stores>)> list_stores,
                             std::function<void(int)> on_change)
    : engine_(engine),
      strand_(strand),
      list_stores_(std::move(list_stores)),
      on_change_(std::move(on_change)),
      recorded_(ReadRecordedFormat(*engine).value_or(0)) {}

int FormatTracker::in_force() const {
  const int known = usable_, recorded = recorded_;
  return known == 0 && recorded >= kLockCareFormat ? recorded : known;
}

absl::Status FormatTracker::OnReply(int format) {
  if (format == 0) {
    if (next_poll_ == TimerId::kNone) PollStores();
    return absl::OkStatus();
  }
  strand_->Cancel(std::exchange(next_poll_, TimerId::kNone));
  RETURN_IF_ERROR(CheckServerFormat("this tikv-server", kCurrentFormat, format));
  // Before it is used: a PD that is rebuilt from the stores must not start below it.
  if (format > recorded_) {
    engine::WriteBatch batch;
    batch.Put(engine::Cf::kRaft, kClusterFormatKey, std::to_string(format));
    RETURN_IF_ERROR(engine_->Write(&batch, {.sync = true}));
    recorded_ = format;
  }
  SetUsable(format);
  return absl::OkStatus();
}

void FormatTracker::OnPeer(const metapb::Store& store) {
  if (next_poll_ == TimerId::kNone || store.state() == metapb::Tombstone) return;
  oldest_peer_ = std::min(oldest_peer_, protocol::FormatOf(store));
  SetUsable(std::min(usable(), oldest_peer_));
}

void FormatTracker::PollStores() {
  next_poll_ = strand_->PostAfter(std::chrono::seconds(1), [this] { PollStores(); });
  if (std::exchange(listing_, true)) return SetUsable(0);  // The last list is too old to trust.
  oldest_peer_ = kLegacyFormat;
  list_stores_([this](const Stores& stores) { OnStores(stores); });
}

void FormatTracker::OnStores(const Stores& stores) {
  listing_ = false;
  if (next_poll_ == TimerId::kNone) return;
  if (!stores.ok()) return SetUsable(0);
  int format = oldest_peer_;
  for (const metapb::Store& store : *stores) {
    if (store.state() == metapb::Tombstone) continue;
    format = std::min(format, protocol::FormatOf(store));
  }
  SetUsable(format);
}

void FormatTracker::SetUsable(int format) {
  if (usable_.exchange(format) != format) on_change_(format);
}

}  // namespace tikv::server
