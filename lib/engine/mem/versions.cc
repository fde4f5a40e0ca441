#include "lib/engine/mem/versions.h"

namespace tikv::engine {

// Whether a moment in [from, to) is held.
static bool HoldsAny(const Moments& held, uint64_t from, uint64_t to) {
  const auto it = held.lower_bound(from);
  return it != held.end() && *it < to;
}

void Versions::Put(std::string_view key, std::optional<std::string_view> value, uint64_t sequence,
                   const Moments& held) {
  auto it = map_.lower_bound(key);
  const bool is_new = it == map_.end() || it->first != key;
  if (is_new && !value) return;
  if (is_new) it = map_.emplace_hint(it, key, Entry{std::make_unique<Version>()});
  Entry& entry = it->second;
  if (!is_new && HoldsAny(held, entry.newest->sequence, sequence)) {
    auto newest = std::make_unique<Version>();
    newest->older = std::move(entry.newest);
    entry.newest = std::move(newest);
  }
  Version& newest = *entry.newest;
  newest.sequence = sequence;
  newest.deleted = !value;
  newest.value.assign(value.value_or(""));
  GiveUpUnseen(&newest, held);
  if (entry.untidy || (newest.older == nullptr && !newest.deleted)) return;
  if (newest.older == nullptr) {
    map_.erase(it);  // Nobody remembers that it ever was.
  } else {
    entry.untidy = true;
    untidy_.push_back(it);
  }
}

void Versions::GiveUpUnseen(Version* newest, const Moments& held) {
  for (Version* newer = newest; newer->older != nullptr;) {
    if (HoldsAny(held, newer->older->sequence, newer->sequence)) {
      newer = newer->older.get();
    } else {
      newer->older = std::move(newer->older->older);
    }
  }
}

void Versions::DropOld() {
  for (const auto it : untidy_) {
    it->second.untidy = false;
    it->second.newest->older.reset();
    if (it->second.newest->deleted) map_.erase(it);
  }
  untidy_.clear();
}

const std::string* Versions::ValueAt(const Entry& entry, uint64_t sequence) {
  const Version* version = entry.newest.get();
  while (version != nullptr && version->sequence > sequence) version = version->older.get();
  return version == nullptr || version->deleted ? nullptr : &version->value;
}

Versions::Place Versions::Forward(Map::const_iterator it, uint64_t sequence) const {
  Place place;
  for (; it != map_.end() && !place.found(); ++it) {
    place.it_ = it;
    place.value_ = ValueAt(it->second, sequence);
  }
  return place;
}

Versions::Place Versions::Backward(Map::const_iterator it, uint64_t sequence) const {
  Place place;
  while (it != map_.begin() && !place.found()) {
    place.it_ = --it;
    place.value_ = ValueAt(it->second, sequence);
  }
  return place;
}

Versions::Place Versions::Find(std::string_view key, uint64_t sequence) const {
  Place place;
  place.it_ = map_.find(key);
  if (place.it_ != map_.end()) place.value_ = ValueAt(place.it_->second, sequence);
  return place;
}

Versions::Place Versions::AtOrAfter(std::string_view key, uint64_t sequence) const {
  return Forward(map_.lower_bound(key), sequence);
}

Versions::Place Versions::After(const Place& place, uint64_t sequence) const {
  return Forward(std::next(place.it_), sequence);
}

Versions::Place Versions::Before(std::string_view key, uint64_t sequence) const {
  return Backward(map_.lower_bound(key), sequence);
}

Versions::Place Versions::AtOrBefore(std::string_view key, uint64_t sequence) const {
  return Backward(map_.upper_bound(key), sequence);
}

Versions::Place Versions::Before(const Place& place, uint64_t sequence) const {
  return Backward(place.it_, sequence);
}

Versions::Place Versions::Last(uint64_t sequence) const { return Backward(map_.end(), sequence); }

}  // namespace tikv::engine
