// Requests on a range of keys: region after region, in order.
#pragma once

#include <memory>
#include <string>
#include <utility>

#include "client/driver/typed_task.h"

namespace tikv::client {

// Walks [start, end), upwards or from the end downwards.  `Walker` provides Method, Output,
// Build(part), and Take(response): false when enough has been seen.
template <class Walker>
class RangeWalk : public std::enable_shared_from_this<RangeWalk<Walker>> {
 public:
  using Result = Callback<absl::StatusOr<typename Walker::Output>>;

  RangeWalk(DriverContext* driver, CallDeadline deadline, KeyRange range, bool downwards,
            Walker walker, Result done)
      : driver_(driver),
        deadline_(std::move(deadline)),
        left_(std::move(range)),
        downwards_(downwards),
        walker_(std::move(walker)),
        done_(std::move(done)) {}

  void Start() {
    if (left_.empty()) return Finish();
    std::string key = downwards_ ? left_.end : left_.start;
    std::make_shared<Task>(this->shared_from_this(), std::move(key))->RegionTask::Start();
  }

 private:
  class Task final : public TypedTask<typename Walker::Method> {
   public:
    Task(std::shared_ptr<RangeWalk> walk, std::string key)
        : TypedTask<typename Walker::Method>(walk->driver_, std::move(key), walk->downwards_,
                                             walk->deadline_),
          walk_(std::move(walk)) {}

   private:
    typename Walker::Method::Request Build(const Target& target) override {
      part_ = walk_->left_.Within(target.region->range());
      return walk_->walker_.Build(part_);
    }
    void Done(absl::Status status) override {
      walk_->TaskDone(std::move(status), part_, &this->response());
    }

    std::shared_ptr<RangeWalk> walk_;
    KeyRange part_;
  };

  void TaskDone(absl::Status status, const KeyRange& part,
                typename Walker::Method::Response* response) {
    if (!status.ok()) return done_.Give(std::move(status));
    walker_.Take(response) && left_.Skip(part, downwards_) ? Start() : Finish();
  }

  void Finish() { done_.Give(std::move(walker_.output)); }

  DriverContext* driver_;
  const CallDeadline deadline_;
  KeyRange left_;
  const bool downwards_;
  Walker walker_;
  Owed<typename Walker::Output> done_;
};

}  // namespace tikv::client
