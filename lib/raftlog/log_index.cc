#include "lib/raftlog/log_index.h"

#include <algorithm>

#include "lib/base/check.h"

namespace tikv::raftlog {

// Items of one group mostly follow each other, so the group is looked up, and the index's totals
// and lists are updated, once for each run of them.
class LogIndex::Applier final : public ItemVisitor {
 public:
  Applier(LogIndex* index, std::string_view record, uint32_t segment, uint64_t offset, Mode mode)
      : index_(index), record_(record), segment_(segment), offset_(offset), mode_(mode) {}

  void Entry(GroupId id, uint64_t index, uint64_t term, std::string_view data) override {
    Group& group = Open(id);
    CHECK(mode_ == Mode::kReplay || group.CanAppend(index))
        << "group " << id << " appends entry " << index << " to [" << group.first_index() << ", "
        << group.last_index() << "]";
    const auto place = offset_ + static_cast<uint64_t>(data.data() - record_.data());
    group.Append(index, {.term = term,
                         .segment = segment_,
                         .offset = static_cast<uint32_t>(place),
                         .size = static_cast<uint32_t>(data.size()),
                         .checksum = EntryChecksum(data)});
  }
  void State(GroupId id, const HardState& state) override {
    Open(id).SetHardState(state, segment_);
  }
  void Key(GroupId id, std::string_view key, std::string_view value) override {
    Open(id).Put(key, value, segment_);
  }
  void DeleteKey(GroupId id, std::string_view key) override { Open(id).Delete(key); }
  void Compact(GroupId id, uint64_t index, uint64_t term) override {
    Open(id).Compact(index, term, segment_);
  }
  void Remove(GroupId id) override {
    // Assigning a new Group would copy its unused inline bytes, of which g++ 12 warns.
    Group* const group = &Open(id);
    std::destroy_at(group);
    std::construct_at(group);
    Close();
    index_->groups_.erase(id);
  }

  // Ends the current run of items.
  void Close() {
    if (open_ == nullptr) return;
    const Group& group = open_->second.group;
    index_->Repin(open_, kEntries, pins_before_[kEntries], group.EntriesPin());
    index_->Repin(open_, kMetadata, pins_before_[kMetadata], group.MetadataPin());
    index_->entry_count_ += group.entry_count();
    open_ = nullptr;
  }

 private:
  Group& Open(GroupId id) {
    if (open_ != nullptr && open_->first == id) return open_->second.group;
    Close();
    open_ = &*index_->groups_.try_emplace(id).first;
    Group& group = open_->second.group;
    pins_before_ = {group.EntriesPin(), group.MetadataPin()};
    CHECK_GE(index_->entry_count_, group.entry_count());
    index_->entry_count_ -= group.entry_count();
    return group;
  }

  LogIndex* const index_;
  const std::string_view record_;
  const uint32_t segment_;
  const uint64_t offset_;
  const Mode mode_;
  Node* open_ = nullptr;
  Pins pins_before_;  // Of open_.
};

bool LogIndex::Apply(std::string_view record, uint32_t segment, uint64_t offset, Mode mode) {
  CHECK_NE(segment, 0u) << "segments count from 1";
  Applier applier(this, record, segment, offset, mode);
  const bool ok = VisitItems(record.substr(kRecordHeaderSize), &applier);
  applier.Close();
  return ok;
}

void LogIndex::Repin(Node* node, Part part, const Pin& from, const Pin& to) {
  if (from == to) return;
  std::map<uint32_t, PinList>& lists = pins_[part];
  uint32_t& position = node->second.position[part];
  if (from.segment != 0) {
    const auto it = lists.find(from.segment);
    CHECK(it != lists.end());
    PinList& list = it->second;
    CHECK_GE(list.cost, from.cost);
    list.cost -= from.cost;
    if (to.segment == from.segment) {
      list.cost += to.cost;
      return;
    }
    CHECK(list.nodes[position] == node);
    list.nodes[position] = list.nodes.back();
    list.nodes[position]->second.position[part] = position;
    list.nodes.pop_back();
    if (list.nodes.empty()) {
      CHECK_EQ(list.cost, 0u);
      lists.erase(it);
    } else if (list.nodes.size() < list.nodes.capacity() / 4) {
      list.nodes.shrink_to_fit();
    }
  }
  if (to.segment == 0) return;
  PinList& list = lists[to.segment];
  position = static_cast<uint32_t>(list.nodes.size());
  list.nodes.push_back(node);
  list.cost += to.cost;
}

const Group* LogIndex::Find(GroupId group) const {
  const auto it = groups_.find(group);
  return it == groups_.end() ? nullptr : &it->second.group;
}

std::vector<GroupId> LogIndex::Ids() const {
  std::vector<GroupId> ids;
  ids.reserve(groups_.size());
  for (const auto& [id, slot] : groups_) ids.push_back(id);
  return ids;
}

std::optional<GroupId> LogIndex::FindGap() const {
  std::optional<GroupId> first;
  for (const auto& [id, slot] : groups_) {
    if (slot.group.has_gap()) first = std::min(id, first.value_or(id));
  }
  return first;
}

uint32_t LogIndex::OldestNeeded() const {
  uint32_t oldest = UINT32_MAX;
  for (const auto& lists : pins_) {
    if (!lists.empty()) oldest = std::min(oldest, lists.begin()->first);
  }
  return oldest;
}

uint64_t LogIndex::CostToFree(uint32_t segment) const {
  uint64_t cost = 0;
  for (const auto& lists : pins_) {
    if (const auto it = lists.find(segment); it != lists.end()) cost += it->second.cost;
  }
  return cost;
}

LogIndex::Pinning LogIndex::GroupsPinning(uint32_t segment, uint64_t max_cost) const {
  Pinning out;
  for (const Part part : {kEntries, kMetadata}) {
    const auto list = pins_[part].find(segment);
    if (list == pins_[part].end()) continue;
    for (const Node* node : list->second.nodes) {
      if (out.cost >= max_cost) return out;
      const Group& group = node->second.group;
      if (part == kEntries) {
        out.by_entries.push_back(node->first);
        out.cost += group.EntriesPin().cost + group.MetadataPin().cost;
      } else if (group.EntriesPin().segment != segment) {
        out.by_metadata_only.push_back(node->first);
        out.cost += group.MetadataPin().cost;
      }
    }
  }
  return out;
}

// Between two calls a group can only move to the list of a later segment, or from the back of its
// list into a gap.  So lists are scanned oldest first, and each from its back.
bool LogIndex::ScanEntriesBefore(uint32_t segment, size_t limit, Cursor* cursor,
                                 std::vector<std::pair<GroupId, uint64_t>>* out) const {
  CHECK_GT(limit, 0u);
  const auto list = pins_[kEntries].lower_bound(cursor->segment);
  if (list == pins_[kEntries].end() || list->first >= segment) return false;
  if (list->first != cursor->segment) *cursor = {.segment = list->first};
  const std::vector<Node*>& nodes = list->second.nodes;
  cursor->remaining = std::min(cursor->remaining, nodes.size());
  for (; limit > 0 && cursor->remaining > 0; --limit) {
    const Node* node = nodes[--cursor->remaining];
    out->emplace_back(node->first, node->second.group.LastBefore(segment));
  }
  if (cursor->remaining == 0) *cursor = {.segment = list->first + 1};
  return true;
}

}  // namespace tikv::raftlog
