// An ordered map that remembers what its snapshots still see.
#pragma once

#include <absl/container/btree_set.h>

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace tikv::engine {

// The moments that snapshots and iterators look at, one per holder.  Not thread-safe.
using Moments = absl::btree_multiset<uint64_t>;

// One column family.  Not thread-safe; what a Place shows stays where it is as long as a moment
// that sees it is held.
class Versions {
  struct Version {
    uint64_t sequence = 0;
    bool deleted = true;
    std::string value;
    std::unique_ptr<Version> older;
  };
  struct Entry {
    std::unique_ptr<Version> newest;  // Never null.
    bool untidy = false;              // Listed in `untidy_`.
  };
  using Map = std::map<std::string, Entry, std::less<>>;

 public:
  // A key and what it was at some moment.
  class Place {
   public:
    bool found() const { return value_ != nullptr; }
    const std::string& key() const { return it_->first; }  // REQUIRES: found().
    const std::string& value() const { return *value_; }   // REQUIRES: found().

   private:
    friend class Versions;
    Map::const_iterator it_;
    const std::string* value_ = nullptr;
  };

  // Sets or (nullopt) deletes.  Versions that none of `held` sees are given up, so that overwriting
  // allocates nothing.
  void Put(std::string_view key, std::optional<std::string_view> value, uint64_t sequence,
           const Moments& held);
  // To be called when no moment is held any more: keeps the newest version of each key.
  void DropOld();

  // All of these show what is alive at `sequence`.
  Place Find(std::string_view key, uint64_t sequence) const;
  Place AtOrAfter(std::string_view key, uint64_t sequence) const;
  Place After(const Place& place, uint64_t sequence) const;  // REQUIRES: place.found().
  Place Before(std::string_view key, uint64_t sequence) const;
  Place AtOrBefore(std::string_view key, uint64_t sequence) const;
  Place Before(const Place& place, uint64_t sequence) const;  // REQUIRES: place.found().
  Place Last(uint64_t sequence) const;

 private:
  static const std::string* ValueAt(const Entry& entry, uint64_t sequence);
  static void GiveUpUnseen(Version* newest, const Moments& held);
  Place Forward(Map::const_iterator it, uint64_t sequence) const;   // From `it` on.
  Place Backward(Map::const_iterator it, uint64_t sequence) const;  // Before `it`.

  Map map_;
  std::vector<Map::iterator> untidy_;  // With more than one version, or a deletion.
};

}  // namespace tikv::engine
