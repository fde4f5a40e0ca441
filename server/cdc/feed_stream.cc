#include "server/cdc/feed_stream.h"

#include <charconv>

namespace tikv::server::cdc {
namespace {

constexpr size_t kEventBytes = 32;

}  // namespace

// As "v8.5.1-rc".  What is no number counts as 0.
void FeedStream::NoteVersion(std::string_view version) {
  if (version_.has_value()) return;
  if (version.starts_with('v')) version.remove_prefix(1);
  const char* at = version.data();
  const char* const end = at + version.size();
  for (uint32_t& number : version_.emplace()) {
    at = std::from_chars(at, end, number).ptr;
    if (at == end || *at++ != '.') break;
  }
}

cdcpb::Event* FeedStream::AddEvent(uint64_t request_id, RegionId region) {
  cdcpb::Event* event = unsent_.add_events();
  event->set_region_id(region.value);
  event->set_request_id(request_id);
  unsent_bytes_ += kEventBytes;
  share_.output.Take(kEventBytes);
  return event;
}

void FeedStream::AddRow(const Subscription& to, Row row) {
  cdcpb::Event* last = unsent_.events().empty() ? nullptr : &*unsent_.mutable_events()->rbegin();
  if (last == nullptr || !last->has_entries() || last->region_id() != to.region.value ||
      last->request_id() != to.request_id) {
    last = AddEvent(to.request_id, to.region);
  }
  const size_t bytes = WireBytes(row);
  *last->mutable_entries()->add_entries() = std::move(row);
  Count(bytes);
}

void FeedStream::AddHeartbeat(const Subscription& to) {
  AddEvent(to.request_id, to.region)->mutable_entries();
}

void FeedStream::AddError(uint64_t request_id, RegionId region, cdcpb::Error error) {
  const size_t bytes = error.ByteSizeLong();
  *AddEvent(request_id, region)->mutable_error() = std::move(error);
  Count(bytes);
}

void FeedStream::SendResolved(const std::vector<const Subscription*>& live) {
  if (!multiplexed_ && version_ < Version{4, 0, 8}) {
    for (const Subscription* s : live) {
      AddEvent(s->request_id, s->region)->set_resolved_ts(s->rows.after_ts);
      Count(0);
    }
    return Flush();
  }
  Flush();
  std::map<std::pair<uint64_t, uint64_t>, cdcpb::ChangeDataEvent> messages;
  for (const Subscription* s : live) {
    const uint64_t request_id = KeyOf(s->request_id, s->region).first;
    const uint64_t ts = s->rows.after_ts;
    cdcpb::ResolvedTs& resolved = *messages[{request_id, ts}].mutable_resolved_ts();
    resolved.set_request_id(request_id);
    resolved.set_ts(ts);
    resolved.add_regions(s->region.value);
  }
  for (const auto& [key, message] : messages) share_.output.Take(sink_->Send(message));
}

void FeedStream::Count(size_t bytes) {
  unsent_bytes_ += bytes;
  share_.output.Take(bytes);
  if (unsent_bytes_ >= kMessageBytes) Flush();
}

void FeedStream::Flush() {
  if (unsent_.events().empty()) return;
  sink_->Send(unsent_);
  unsent_ = {};  // Clear would keep the largest message's memory for each stream.
  unsent_bytes_ = 0;
}

}  // namespace tikv::server::cdc
