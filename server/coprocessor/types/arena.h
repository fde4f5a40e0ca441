// Arena: memory for strings that are all freed together.
#pragma once

#include <cstddef>
#include <memory>
#include <string_view>
#include <utility>
#include <vector>

namespace tikv::copr {

// Not thread-safe.
class Arena {
 public:
  // Not aligned.  Valid until Reset.
  char* Allocate(size_t bytes) {
    if (bytes >= left_) return AllocateInNewBlock(bytes);
    left_ -= bytes;
    return std::exchange(next_, next_ + bytes);
  }
  std::string_view Copy(std::string_view bytes) {
    char* copy = Allocate(bytes.size());
    bytes.copy(copy, bytes.size());
    return {copy, bytes.size()};
  }
  // Frees everything, but keeps one block for reuse.
  void Reset();
  // Bytes taken from the heap.
  size_t capacity() const { return capacity_; }

 private:
  char* AllocateInNewBlock(size_t bytes);

  std::unique_ptr<char[]> current_;
  size_t current_size_ = 0;
  char* next_ = nullptr;
  size_t left_ = 0;
  std::vector<std::unique_ptr<char[]>> full_;
  size_t capacity_ = 0;
};

}  // namespace tikv::copr
