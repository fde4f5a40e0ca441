#include "lib/engine/rocks/entry_tree.h"

#include <algorithm>
#include <array>
#include <bit>
#include <cstring>
#include <new>
#include <optional>

#include "lib/base/check.h"
#include "lib/base/mutex.h"

namespace tikv::engine {
namespace {

static_assert(std::endian::native == std::endian::little);

constexpr size_t kNodeSlots = 32;
constexpr size_t kTrailerBytes = 8;

// A field that is read without a lock.  These orderings keep a reader's second look at a node's
// version behind all that it has read of the node.
template <class T>
class Published {
 public:
  T Get() const { return value_.load(std::memory_order_acquire); }
  void Set(T value) { value_.store(value, std::memory_order_release); }

 private:
  std::atomic<T> value_{};
};

int CompareKeys(const EntryTree::Key& a, const EntryTree::Key& b) {
  if (const int order = a.user_key.compare(b.user_key); order != 0) return order;
  return a.sequence > b.sequence ? -1 : a.sequence < b.sequence;
}

// The eight bytes after `prefix`, padded with zeros.  Of two keys that share the prefix, the one
// with the lower head is the lower.
uint64_t HeadOf(std::string_view key, size_t prefix) {
  uint64_t head = 0;
  if (prefix + sizeof(head) <= key.size()) {
    std::memcpy(&head, key.data() + prefix, sizeof(head));
    return std::byteswap(head);
  }
  for (size_t i = prefix; i < key.size(); ++i)
    head |= uint64_t{static_cast<uint8_t>(key[i])} << (56 - 8 * (i - prefix));
  return head;
}

std::string_view UserKeyOfEntry(const char* entry) {
  return EntryTree::Key::OfEntry(entry).user_key;
}

}  // namespace

// Covers the keys in [lower, upper).  A leaf holds their entries, of which the first is `lower`. An
// inner node holds the lower bounds of all its children but the first.
//
// A reader may see any mixture of states, but never a null pointer in a slot below `count`.
struct EntryTree::Node {
  // Holds a node for writing, if it still has the version that the writer has read.
  class ABSL_SCOPED_LOCKABLE WriteLock {
   public:
    WriteLock(Node* node, uint64_t version) ABSL_EXCLUSIVE_LOCK_FUNCTION(node->mutex)
        : node_(node), version_(version) {
      node->mutex.Lock();
      unchanged_ = node->version.Get() == version;
      if (unchanged_) node->version.Set(version + 1);
    }
    ~WriteLock() ABSL_UNLOCK_FUNCTION() {
      if (unchanged_) node_->version.Set(version_ + 2);
      node_->mutex.Unlock();
    }
    WriteLock(const WriteLock&) = delete;
    WriteLock& operator=(const WriteLock&) = delete;

    bool unchanged() const { return unchanged_; }

   private:
    Node* const node_;
    const uint64_t version_;
    bool unchanged_ = false;
  };

  explicit Node(uint8_t height) : level(height) {}

  // Waits for a writer, which may have lost its CPU.
  uint64_t StableVersion() const {
    constexpr int kSpins = 256;
    for (int spin = 0; spin < kSpins; ++spin) {
      if (const uint64_t seen = version.Get(); seen % 2 == 0) return seen;
    }
    const MutexLock lock(&mutex);
    return version.Get();
  }

  // Its cache lines then arrive together, and not one for each step of the search.
  void Prefetch() const {
    for (size_t at = 0; at < sizeof(Node); at += 64)
      __builtin_prefetch(reinterpret_cast<const char*>(this) + at);
  }

  // How many slots are below the key, or with `past_equal`, not above it.
  size_t Rank(const Key* key, bool past_equal) const {
    size_t low = 0, high = count.Get();
    if (key == nullptr) return high;
    const uint64_t head = HeadOf(key->user_key, prefix.Get());
    while (low < high) {
      const size_t middle = (low + high) / 2;
      const uint64_t other = heads[middle].Get();
      const bool below = other != head ? other < head
                                       : CompareKeys(Key::OfEntry(entries[middle].Get()), *key) <
                                             static_cast<int>(past_equal);
      below ? low = middle + 1 : high = middle;
    }
    return low;
  }

  bool HasKeyAt(size_t index, const Key& key) const {
    return heads[index].Get() == HeadOf(key.user_key, prefix.Get()) &&
           Key::OfEntry(entries[index].Get()) == key;
  }

  void InsertAt(size_t index, const char* entry) {
    const size_t size = count.Get();
    CHECK(index <= size && size < kNodeSlots);
    for (size_t i = size; i > index; --i) {
      heads[i].Set(heads[i - 1].Get());
      entries[i].Set(entries[i - 1].Get());
    }
    heads[index].Set(HeadOf(UserKeyOfEntry(entry), prefix.Get()));
    entries[index].Set(entry);
    count.Set(size + 1);
  }

  // Narrows the node's range, which may lengthen its prefix.
  void SetBounds(const char* new_lower, const char* new_upper) {
    lower = new_lower;
    upper = new_upper;
    if (lower == nullptr || upper == nullptr) return;
    const std::string_view first = UserKeyOfEntry(lower);
    const size_t shared = std::ranges::mismatch(first, UserKeyOfEntry(upper)).in1 - first.begin();
    if (shared == prefix.Get()) return;
    prefix.Set(shared);
    const size_t size = count.Get();
    for (size_t i = 0; i < size; ++i) __builtin_prefetch(entries[i].Get());
    for (size_t i = 0; i < size; ++i)
      heads[i].Set(HeadOf(UserKeyOfEntry(entries[i].Get()), shared));
  }

  Published<uint64_t> version;  // Odd while the node is being changed.
  Published<uint32_t> prefix;   // The bytes that all user keys in its range share.
  Published<uint16_t> count;
  const uint8_t level;          // 0: a leaf.
  Published<const Node*> next;  // Of a leaf.
  std::array<Published<uint64_t>, kNodeSlots> heads;
  std::array<Published<const char*>, kNodeSlots> entries;

  mutable Mutex mutex;
  const char* lower = nullptr;  // Null: no bound.  Only writers use these two.
  const char* upper = nullptr;
};

struct EntryTree::Inner : Node {
  using Node::Node;

  // `child` takes over the upper part of an existing child's range.
  void AddChild(Node* child) {
    const Key key = Key::OfEntry(child->lower);
    const size_t index = Rank(&key, /*past_equal=*/true);
    for (size_t i = count.Get(); i > index; --i) children[i + 1].Set(children[i].Get());
    children[index + 1].Set(child);
    InsertAt(index, child->lower);
  }

  std::array<Published<Node*>, kNodeSlots + 1> children;
};

EntryTree::Key EntryTree::Key::Parse(std::string_view internal_key) {
  const size_t size = internal_key.size() - kTrailerBytes;
  uint64_t trailer = 0;
  std::memcpy(&trailer, internal_key.data() + size, kTrailerBytes);
  return {{internal_key.data(), size}, trailer >> 8};
}

EntryTree::Key EntryTree::Key::OfEntry(const char* entry) {
  size_t size = 0;
  for (int shift = 0;; shift += 7) {
    const auto byte = static_cast<uint8_t>(*entry++);
    size |= size_t{byte & 0x7fu} << shift;
    if (byte < 0x80) return Parse({entry, size});
  }
}

EntryTree::EntryTree(Allocator allocate) : allocate_(std::move(allocate)), root_(NewNode(0)) {}

EntryTree::Node* EntryTree::NewNode(uint8_t level) {
  if (level == 0) return new (allocate_(sizeof(Node))) Node(level);
  return new (allocate_(sizeof(Inner))) Inner(level);
}

bool EntryTree::Insert(const char* entry) {
  const Key key = Key::OfEntry(entry);
  for (;;) {
    const Attempt attempt = TryInsert(entry, key);
    if (attempt != Attempt::kRetry) return attempt == Attempt::kInserted;
  }
}

// Full nodes are split on the way down, so the parent of a split always has room.
EntryTree::Attempt EntryTree::TryInsert(const char* entry, const Key& key) {
  Inner* parent = nullptr;
  uint64_t parent_version = 0;
  for (Node* node = root_;;) {
    const uint64_t version = node->StableVersion();
    if (parent == nullptr ? root_ != node : parent->version.Get() != parent_version)
      return Attempt::kRetry;
    if (node->count.Get() == kNodeSlots) {
      Split(node, version, parent, parent_version, key);
      return Attempt::kRetry;
    }
    const size_t index = node->Rank(&key, /*past_equal=*/true);
    if (node->level == 0) {
      const Node::WriteLock lock(node, version);
      if (!lock.unchanged()) return Attempt::kRetry;
      if (index > 0 && node->HasKeyAt(index - 1, key)) return Attempt::kDuplicate;
      node->InsertAt(index, entry);
      return Attempt::kInserted;
    }
    parent = static_cast<Inner*>(node);
    parent_version = version;
    node = parent->children[index].Get();
    node->Prefetch();
  }
}

// Writers lock a parent before its child, so they cannot deadlock.
void EntryTree::Split(Node* node, uint64_t version, Inner* parent, uint64_t parent_version,
                      const Key& key) {
  std::optional<Node::WriteLock> parent_lock;
  if (parent != nullptr && !parent_lock.emplace(parent, parent_version).unchanged()) return;
  const Node::WriteLock lock(node, version);
  if (!lock.unchanged()) return;
  CHECK_EQ(node->count.Get(), kNodeSlots);

  // Ascending keys would leave the last nodes half empty.
  const bool appends = node->upper == nullptr && node->Rank(&key, true) == kNodeSlots;
  const size_t kept = appends ? kNodeSlots - 1 : kNodeSlots / 2;
  const char* const separator = node->entries[kept].Get();
  const size_t first_moved = node->level == 0 ? kept : kept + 1;
  Node* const right = NewNode(node->level);
  for (size_t i = first_moved; i < kNodeSlots; ++i) {
    right->heads[i - first_moved].Set(node->heads[i].Get());
    right->entries[i - first_moved].Set(node->entries[i].Get());
  }
  for (size_t i = first_moved; node->level > 0 && i <= kNodeSlots; ++i) {
    static_cast<Inner*>(right)->children[i - first_moved].Set(
        static_cast<Inner*>(node)->children[i].Get());
  }
  right->count.Set(kNodeSlots - first_moved);
  right->prefix.Set(node->prefix.Get());
  right->next.Set(node->next.Get());
  right->SetBounds(separator, node->upper);
  node->count.Set(kept);
  node->SetBounds(node->lower, separator);

  if (parent != nullptr) {
    parent->AddChild(right);
  } else {
    auto* const root = static_cast<Inner*>(NewNode(node->level + 1));
    root->children[0].Set(node);
    root->AddChild(right);
    root_ = root;
  }
  node->next.Set(right);
}

EntryTree::Position EntryTree::Find(const Key* key, bool past_equal) const {
  for (;;) {
    const Node* node = root_;
    uint64_t version = node->StableVersion();
    for (bool valid = root_ == node; valid;) {
      const size_t index = node->Rank(key, past_equal);
      if (node->level == 0) return {node, version, index};
      const Node* const child = static_cast<const Inner*>(node)->children[index].Get();
      child->Prefetch();
      // In this order, because a split of the child changes the parent too.
      const uint64_t child_version = child->StableVersion();
      valid = node->version.Get() == version;
      node = child;
      version = child_version;
    }
  }
}

uint64_t EntryTree::EstimateCount(const Key& begin, const Key& end) const {
  return CompareKeys(begin, end) < 0 ? Count(*root_, &begin, &end) : 0;
}

// A null key is no bound.  Concurrent changes only make the estimate worse.
uint64_t EntryTree::Count(const Node& node, const Key* begin, const Key* end) {
  constexpr uint64_t kTypicalLeafEntries = kNodeSlots * 7 / 10;
  const size_t first = begin == nullptr ? 0 : node.Rank(begin, /*past_equal=*/false);
  const size_t last = std::max(first, node.Rank(end, /*past_equal=*/false));
  if (node.level == 0) return last - first;
  uint64_t sum = 0;
  for (size_t i = first; i <= last; ++i) {
    const Key* const from = i == first ? begin : nullptr;
    const Key* const to = i == last ? end : nullptr;
    const bool whole_leaf = node.level == 1 && from == nullptr && to == nullptr;
    sum += whole_leaf ? kTypicalLeafEntries
                      : Count(*static_cast<const Inner&>(node).children[i].Get(), from, to);
  }
  return sum;
}

bool EntryTree::Cursor::Load() {
  constexpr size_t kReadAhead = 4;
  for (;;) {
    const Node& leaf = *at_.leaf;
    const size_t count = leaf.count.Get();
    const char* const entry = at_.index < count ? leaf.entries[at_.index].Get() : nullptr;
    const Node* const next = leaf.next.Get();
    if (leaf.version.Get() != at_.version) return false;
    if (entry != nullptr || next == nullptr) {
      entry_ = entry;
      if (at_.index + kReadAhead < count)
        __builtin_prefetch(leaf.entries[at_.index + kReadAhead].Get());
      return true;
    }
    next->Prefetch();
    at_ = {next, next->StableVersion(), 0};
    for (size_t i = 0; i < kReadAhead; ++i) __builtin_prefetch(next->entries[i].Get());
  }
}

void EntryTree::Cursor::MoveForward(const Key& key, bool past_equal) {
  do {
    at_ = tree_->Find(&key, past_equal);
  } while (!Load());
}

// The gap is at the start of a leaf only if that is the first: the others begin with their bound.
void EntryTree::Cursor::MoveBack(const Key* key, bool past_equal) {
  for (;;) {
    at_ = tree_->Find(key, past_equal);
    entry_ = at_.index == 0 ? nullptr : at_.leaf->entries[--at_.index].Get();
    if (at_.leaf->version.Get() == at_.version) return;
  }
}

void EntryTree::Cursor::Next() {
  ++at_.index;
  if (!Load()) MoveForward(Key::OfEntry(entry_), /*past_equal=*/true);
}

void EntryTree::Cursor::Prev() {
  if (at_.index > 0) {
    --at_.index;
    if (Load()) return;
  }
  const Key key = Key::OfEntry(entry_);
  MoveBack(&key, /*past_equal=*/false);
}

}  // namespace tikv::engine
