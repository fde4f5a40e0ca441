// LoopTurn: lets the requests that an event loop handles in one go share an object.
#pragma once

#include <memory>
#include <utility>

namespace tikv {

// Lives on the loop's stack for one turn, which must not block.
class LoopTurn {
 public:
  LoopTurn() : outer_(std::exchange(current_, this)) {}
  ~LoopTurn() { current_ = outer_; }
  LoopTurn(const LoopTurn&) = delete;
  LoopTurn& operator=(const LoopTurn&) = delete;

  // This thread's, or null.
  static LoopTurn* current() { return current_; }

  // Holds the object until the turn ends or another takes its place.
  void Keep(const void* owner, std::shared_ptr<const void> object) {
    owner_ = owner;
    object_ = std::move(object);
  }
  // Null unless `owner` has kept the last one.  REQUIRES: it keeps only objects of this type.
  template <class T>
  std::shared_ptr<const T> KeptBy(const void* owner) const {
    return owner == owner_ ? std::static_pointer_cast<const T>(object_) : nullptr;
  }

 private:
  static inline thread_local LoopTurn* current_ = nullptr;

  LoopTurn* const outer_;
  const void* owner_ = nullptr;
  std::shared_ptr<const void> object_;
};

}  // namespace tikv
