// The metadata store as its watchers see it: one history for all members, and what PD writes in it.
#include <algorithm>
#include <charconv>

#include "e2e/sim/pd/pd_audit.h"
#include "e2e/sim/pd/pd_node.h"
#include "lib/base/bytes.h"
#include "lib/base/status.h"
#include "pd/meta/store/replicated_store.h"

namespace tikv::sim {
namespace {

uint64_t Mix(uint64_t h, std::string_view bytes) {
  for (const char c : bytes) h = (h ^ static_cast<uint8_t>(c)) * 0x100000001b3ull;
  return (h ^ bytes.size()) * 0x9e3779b97f4a7c15ull;
}

uint64_t HashOf(const std::vector<const pd::meta::Event*>& events) {
  uint64_t h = events.size();
  for (const pd::meta::Event* event : events) {
    h = Mix(h, event->kv.key);
    h = event->is_delete ? h + 1 : Mix(h, event->kv.value);
    h = h * 31 + static_cast<uint64_t>(event->kv.create_revision);
    h = h * 31 + static_cast<uint64_t>(event->kv.version);
  }
  return h;
}

// Up to serving, down by its removal, back only while that is under way.
bool IsLegal(const metapb::Store& from, const metapb::Store& to) {
  return from.state() != metapb::Tombstone || to.state() == metapb::Tombstone;
}

}  // namespace

void PdAudit::OnEvents(const std::string& who, const std::vector<pd::meta::Event>& events) {
  for (size_t i = 0; i < events.size();) {
    const int64_t revision = events[i].kv.mod_revision;
    std::vector<const pd::meta::Event*> same;
    for (; i < events.size() && events[i].kv.mod_revision == revision; ++i) {
      same.push_back(&events[i]);
    }
    int64_t& seen = seen_[who];
    if (seen != 0 && revision != seen + 1) {
      Violated("watch", fmt::format("{}: revision {} follows {}", who, revision, seen));
    }
    seen = revision;
    OnRevision(who, revision, same);
  }
}

void PdAudit::ForgetRecords() {
  leaders_.clear();
  seen_.clear();
  history_.clear();
  early_.clear();
  rising_.clear();
  stores_.clear();
}

void PdAudit::OnRevision(const std::string& who, int64_t revision,
                         const std::vector<const pd::meta::Event*>& events) {
  const uint64_t hash = HashOf(events);
  const auto [known, first] = history_.emplace(revision, Revision{.hash = hash});
  if (!first) {
    if (known->second.hash != hash) {
      Violated("I5", fmt::format("{}: revision {} is another than elsewhere ({})", who, revision,
                                 events[0]->kv.key));
    }
    return;
  }
  ++counts_.revisions;
  for (const pd::meta::Event* event : events) {
    if (!event->is_delete) known->second.puts.emplace(event->kv.key, event->kv.value);
    OnRecord(*event);
  }
  const auto early = early_.extract(revision);
  if (early.empty()) return;
  for (const auto& [key, value] : early.mapped()) Compare(revision, key, value);
}

void PdAudit::OnRecord(const pd::meta::Event& event) {
  const std::string& key = event.kv.key;
  if (!key.starts_with("/pd/")) return;
  if (key.ends_with("/timestamp")) {
    OnRising("I37", key, GetBig64(event.kv.value));
  } else if (key.ends_with("/alloc_id")) {
    OnRising("I39", key, GetBig64(event.kv.value));
  } else if (key.ends_with("/gc/safe_point") || key.ends_with("/gc/txn_safe_point")) {
    uint64_t value = 0;
    std::from_chars(event.kv.value.data(), event.kv.value.data() + event.kv.value.size(), value);
    OnRising("I40", key, value);
    if (key.ends_with("/gc/safe_point")) gc_safe_point_ = std::max(gc_safe_point_, value);
  } else if (key.find("/raft/s/") != std::string::npos) {
    OnStoreRecord(event);
  }
}

void PdAudit::OnRising(std::string_view invariant, const std::string& key, uint64_t value) {
  uint64_t& last = rising_[key];
  if (value < last) {
    Violated(invariant, fmt::format("{} falls from {} to {}", key, last, value));
  }
  last = value;
}

void PdAudit::OnStoreRecord(const pd::meta::Event& event) {
  const auto known = stores_.find(event.kv.key);
  if (event.is_delete) {
    if (known != stores_.end() && known->second.state() != metapb::Tombstone) {
      Violated("I41", event.kv.key + " is forgotten while it is no tombstone");
    }
    stores_.erase(event.kv.key);
    return;
  }
  metapb::Store store;
  store.ParseFromString(event.kv.value);
  if (known != stores_.end() && !IsLegal(known->second, store)) {
    Violated("I41",
             fmt::format("{}: {} after {}", event.kv.key, metapb::StoreState_Name(store.state()),
                         metapb::StoreState_Name(known->second.state())));
  }
  stores_[event.kv.key] = std::move(store);
}

void PdAudit::OnAcknowledged(int64_t revision, const std::string& key, const std::string& value) {
  ++counts_.acknowledged;
  if (history_.contains(revision)) return Compare(revision, key, value);
  early_[revision].emplace(key, value);
}

void PdAudit::Compare(int64_t revision, const std::string& key, const std::string& value) {
  const auto& puts = history_.at(revision).puts;
  const auto found = puts.find(key);
  if (found != puts.end() && found->second == value) return;
  Violated("lost", fmt::format("{} was acknowledged at revision {}, which holds {}", key, revision,
                               found == puts.end() ? "no such key" : "another value"));
}

bool PdAudit::Agree(const std::vector<PdNode*>& members) const {
  const int64_t last = history_.empty() ? 0 : history_.rbegin()->first;
  return std::all_of(members.begin(), members.end(), [&](const PdNode* node) {
    const auto seen = seen_.find(node->name());
    return node->member().store().revision() == last && seen != seen_.end() && seen->second == last;
  });
}

void PdAudit::CheckAgreement(const std::vector<PdNode*>& members) {
  const int64_t last = history_.empty() ? 0 : history_.rbegin()->first;
  for (PdNode* node : members) {
    const int64_t revision = node->member().store().revision();
    if (revision != last || seen_[node->name()] != last) {
      Violated("watch", fmt::format("{} is at revision {}, its watcher at {}, the others at {}",
                                    node->name(), revision, seen_[node->name()], last));
    }
  }
  for (const auto& [revision, puts] : early_) {
    Violated("lost", fmt::format("{} was acknowledged at revision {}, which nobody has",
                                 puts.begin()->first, revision));
  }
}

}  // namespace tikv::sim
