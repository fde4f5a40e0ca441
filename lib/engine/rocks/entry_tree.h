// EntryTree: the index of a memtable.  Included by this folder only.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string_view>

namespace tikv::engine {

// An insert-only B+ tree of RocksDB's memtable entries, ordered by user key and then by descending
// sequence number.  An entry begins with a varint length and an internal key of that length.
//
// A skip list follows a pointer, and usually misses the CPU cache, for each comparison.  Here a
// node holds eight bytes of each of its keys, taken after the prefix that they all share, so most
// comparisons stay inside the node.
//
// Thread-safe, by optimistic lock coupling (Leis et al., "The ART of Practical Synchronization",
// 2016): readers write nothing, and start again if a node's version changes under them.  They wait
// only while a writer is changing a node on their path.
class EntryTree {
  struct Node;
  struct Inner;
  // A place in a leaf, which holds for as long as the leaf has this version.
  struct Position {
    const Node* leaf = nullptr;
    uint64_t version = 0;
    size_t index = 0;
  };

 public:
  // An internal key.
  struct Key {
    // REQUIRES: the user key is followed by RocksDB's eight bytes of sequence number and type.
    static Key Parse(std::string_view internal_key);
    static Key OfEntry(const char* entry);
    bool operator==(const Key&) const = default;

    std::string_view user_key;
    uint64_t sequence = 0;
  };

  // Returns aligned memory that outlives the tree, which frees nothing.  Must be thread-safe.
  using Allocator = std::function<void*(size_t bytes)>;

  explicit EntryTree(Allocator allocate);
  EntryTree(const EntryTree&) = delete;
  EntryTree& operator=(const EntryTree&) = delete;

  // The entry must outlive the tree.  False if one with the same key is there already.
  bool Insert(const char* entry);
  // Of the entries in [begin, end).  Exact for a few dozen, and otherwise within a factor of two.
  uint64_t EstimateCount(const Key& begin, const Key& end) const;

  // Each move sees every entry whose Insert returned before it.  Not thread-safe.
  class Cursor {
   public:
    explicit Cursor(const EntryTree* tree) : tree_(tree) {}

    const char* entry() const { return entry_; }  // Null beyond either end.
    void Seek(const Key& key) { MoveForward(key, /*past_equal=*/false); }
    void SeekForPrev(const Key& key) { MoveBack(&key, /*past_equal=*/true); }
    void SeekToFirst() { Seek({.sequence = UINT64_MAX}); }
    void SeekToLast() { MoveBack(nullptr, /*past_equal=*/true); }
    void Next();  // REQUIRES: entry() != nullptr.
    void Prev();  // Likewise.

   private:
    // To the entry after, or before, the gap that Find returns.
    void MoveForward(const Key& key, bool past_equal);
    void MoveBack(const Key* key, bool past_equal);
    // Reads the entry at `at_`, which may be the end of its leaf.  False if the leaf has changed.
    bool Load();

    const EntryTree* const tree_;
    Position at_;
    const char* entry_ = nullptr;
  };

 private:
  enum class Attempt { kInserted, kDuplicate, kRetry };

  // The gap before the first entry that is not below `key`, or with `past_equal`, that is above it.
  // A null key is above all.  The caller must validate the leaf's version.
  Position Find(const Key* key, bool past_equal) const;
  Attempt TryInsert(const char* entry, const Key& key);
  // Splits a full node unless it or its parent (null for the root) has changed.
  void Split(Node* node, uint64_t version, Inner* parent, uint64_t parent_version, const Key& key);
  Node* NewNode(uint8_t level);
  static uint64_t Count(const Node& node, const Key* begin, const Key* end);

  const Allocator allocate_;
  std::atomic<Node*> root_;
};

}  // namespace tikv::engine
