#include "lib/engine/rocks/tree_memtable.h"

// MemTableRep's methods take these two types, which RocksDB's public headers only declare.
#include <db/lookup_key.h>
#include <memory/arena.h>

#include "lib/engine/rocks/entry_tree.h"

namespace tikv::engine {
namespace {

class TreeIterator final : public rocksdb::MemTableRep::Iterator {
 public:
  explicit TreeIterator(const EntryTree* tree) : cursor_(tree) {}

  bool Valid() const override { return cursor_.entry() != nullptr; }
  const char* key() const override { return cursor_.entry(); }
  void Next() override { cursor_.Next(); }
  void Prev() override { cursor_.Prev(); }
  void Seek(const rocksdb::Slice& internal_key, const char* entry) override {
    cursor_.Seek(Target(internal_key, entry));
  }
  void SeekForPrev(const rocksdb::Slice& internal_key, const char* entry) override {
    cursor_.SeekForPrev(Target(internal_key, entry));
  }
  void SeekToFirst() override { cursor_.SeekToFirst(); }
  void SeekToLast() override { cursor_.SeekToLast(); }

 private:
  static EntryTree::Key Target(const rocksdb::Slice& internal_key, const char* entry) {
    return entry != nullptr ? EntryTree::Key::OfEntry(entry)
                            : EntryTree::Key::Parse(internal_key.ToStringView());
  }

  EntryTree::Cursor cursor_;
};

// Entries and nodes are in the memtable's arena, which accounts for them.
class TreeMemtable final : public rocksdb::MemTableRep {
 public:
  explicit TreeMemtable(rocksdb::Allocator* arena)
      : MemTableRep(arena),
        tree_([arena](size_t bytes) { return arena->AllocateAligned(bytes); }) {}

  bool InsertKey(rocksdb::KeyHandle entry) override {
    return tree_.Insert(static_cast<const char*>(entry));
  }
  void Insert(rocksdb::KeyHandle entry) override { InsertKey(entry); }
  bool InsertKeyConcurrently(rocksdb::KeyHandle entry) override { return InsertKey(entry); }
  void InsertConcurrently(rocksdb::KeyHandle entry) override { InsertKey(entry); }

  void Get(const rocksdb::LookupKey& key, void* argument,
           bool (*wants_more)(void* argument, const char* entry)) override {
    EntryTree::Cursor cursor(&tree_);
    cursor.Seek(EntryTree::Key::Parse(key.internal_key().ToStringView()));
    while (cursor.entry() != nullptr && wants_more(argument, cursor.entry())) cursor.Next();
  }
  bool Contains(const char* entry) const override {
    const EntryTree::Key key = EntryTree::Key::OfEntry(entry);
    EntryTree::Cursor cursor(&tree_);
    cursor.Seek(key);
    return cursor.entry() != nullptr && EntryTree::Key::OfEntry(cursor.entry()) == key;
  }
  Iterator* GetIterator(rocksdb::Arena* arena) override {
    if (arena == nullptr) return new TreeIterator(&tree_);
    return new (arena->AllocateAligned(sizeof(TreeIterator))) TreeIterator(&tree_);
  }

  uint64_t ApproximateNumEntries(const rocksdb::Slice& begin, const rocksdb::Slice& end) override {
    return tree_.EstimateCount(EntryTree::Key::Parse(begin.ToStringView()),
                               EntryTree::Key::Parse(end.ToStringView()));
  }
  size_t ApproximateMemoryUsage() override { return 0; }

 private:
  EntryTree tree_;
};

class TreeMemtableFactory final : public rocksdb::MemTableRepFactory {
 public:
  using MemTableRepFactory::CreateMemTableRep;

  const char* Name() const override { return "tikv.TreeMemtable"; }
  bool IsInsertConcurrentlySupported() const override { return true; }
  bool CanHandleDuplicatedKey() const override { return true; }
  rocksdb::MemTableRep* CreateMemTableRep(const rocksdb::MemTableRep::KeyComparator&,
                                          rocksdb::Allocator* arena, const rocksdb::SliceTransform*,
                                          rocksdb::Logger*) override {
    return new TreeMemtable(arena);
  }
};

}  // namespace

std::shared_ptr<rocksdb::MemTableRepFactory> NewTreeMemtableFactory() {
  return std::make_shared<TreeMemtableFactory>();
}

}  // namespace tikv::engine
