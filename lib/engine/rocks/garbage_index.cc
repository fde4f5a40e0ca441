#include "lib/engine/rocks/garbage_index.h"

#include <algorithm>

#include "lib/base/check.h"

namespace tikv::engine {
namespace {

void Widen(KeyRange* range, const KeyRange& other) {
  range->start = std::min(range->start, other.start);
  range->end = std::max(range->end, other.end);
}

KeyRange HullOf(const std::vector<GarbageSpan>& spans) {
  CHECK(!spans.empty());
  KeyRange hull = spans.front().range;
  for (const GarbageSpan& span : spans) Widen(&hull, span.range);
  return hull;
}

}  // namespace

void GarbageIndex::AddExisting(const File& file) {
  const std::lock_guard lock(mutex_);
  files_.try_emplace(file.path, Entry{file.cf});
}

std::vector<GarbageIndex::File> GarbageIndex::Due(uint64_t now) const {
  const std::lock_guard lock(mutex_);
  std::vector<File> due;
  for (const auto& [path, entry] : files_) {
    if (entry.due <= now) due.push_back({path, entry.cf});
  }
  return due;
}

void GarbageIndex::Update(const std::string& path, const std::vector<GarbageSpan>& spans,
                          uint64_t due) {
  const std::lock_guard lock(mutex_);
  const auto found = files_.find(path);
  if (found == files_.end()) return;
  if (spans.empty()) return static_cast<void>(files_.erase(found));
  found->second.due = due;
  found->second.hull = HullOf(spans);
}

std::vector<KeyRange> GarbageIndex::TakeChangedRanges() {
  const std::lock_guard lock(mutex_);
  return std::exchange(changed_, {});
}

void GarbageIndex::OnTableFileCreated(const rocksdb::TableFileCreationInfo& info) {
  if (info.status.ok()) Add(info.file_path, info.cf_name, info.table_properties);
}

void GarbageIndex::OnExternalFileIngested(rocksdb::DB*,
                                          const rocksdb::ExternalFileIngestionInfo& info) {
  Add(info.internal_file_path, info.cf_name, info.table_properties);
}

void GarbageIndex::OnTableFileDeleted(const rocksdb::TableFileDeletionInfo& info) {
  const std::lock_guard lock(mutex_);
  auto file = files_.extract(info.file_path);
  if (file && file.mapped().hull) NoteChange(*std::move(file.mapped().hull));
}

void GarbageIndex::Add(const std::string& path, std::string_view cf_name,
                       const rocksdb::TableProperties& properties) {
  const std::optional<Cf> cf = CfByName(cf_name);
  const std::vector<GarbageSpan> spans = GarbageSpansOf(properties);
  if (!cf || spans.empty()) return;
  const Entry entry{*cf, std::ranges::min(spans, {}, &GarbageSpan::expires_at).expires_at,
                    HullOf(spans)};
  const std::lock_guard lock(mutex_);
  files_[path] = entry;
  // A flush drops the values that its tombstones cover.
  if (entry.due == 0) NoteChange(*entry.hull);
}

// Bounded, since nobody may ever take them.
void GarbageIndex::NoteChange(KeyRange range) {
  constexpr size_t kMaxRanges = 256;
  changed_.size() < kMaxRanges ? changed_.push_back(std::move(range))
                               : Widen(&changed_.back(), range);
}

}  // namespace tikv::engine
