#include "server/coprocessor/types/arena.h"

#include <algorithm>

namespace tikv::copr {

void Arena::Reset() {
  full_.clear();
  next_ = current_.get();
  left_ = capacity_ = current_size_;
}

char* Arena::AllocateInNewBlock(size_t bytes) {
  constexpr size_t kFirstBlock = 2 << 10;
  constexpr size_t kLargestBlock = 256 << 10;
  if (bytes > kLargestBlock / 4) {
    capacity_ += bytes;
    return full_.emplace_back(std::make_unique_for_overwrite<char[]>(bytes)).get();
  }
  if (current_ != nullptr) full_.push_back(std::move(current_));
  current_size_ = std::clamp(2 * std::max(current_size_, bytes), kFirstBlock, kLargestBlock);
  current_ = std::make_unique_for_overwrite<char[]>(current_size_);
  capacity_ += current_size_;
  next_ = current_.get() + bytes;
  left_ = current_size_ - bytes;
  return current_.get();
}

}  // namespace tikv::copr
