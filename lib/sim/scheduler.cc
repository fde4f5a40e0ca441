#include "lib/sim/scheduler.h"

#include <algorithm>
#include <deque>

#include "lib/base/check.h"

namespace tikv::sim {
namespace {

constexpr size_t kNotReady = SIZE_MAX;
// Heap entries of cancelled events are cleared away once they are the majority of this many.
constexpr size_t kMinGarbage = 1024;
// kPriorities: a strand gets another priority once in so many steps.
constexpr uint64_t kPriorityChange = 20'000;
constexpr int kMaxNestedPreemptions = 4;

}  // namespace

// What is to happen at a time: a task for a strand, or (without one) one of its threads is free.
struct Event {
  Strand* strand = nullptr;  // Null: the slot is free.
  Task task;
  MonotonicTime local_due{0};  // Not before the machine's clock says so.
  uint32_t generation = 1;
};

struct HeapEntry {
  MonotonicTime at;
  uint64_t number;  // Of equal times the first comes first; the draw between strands comes later.
  uint32_t slot;
  uint32_t generation;

  bool operator>(const HeapEntry& other) const {
    return std::tie(at, number) > std::tie(other.at, other.number);
  }
};

struct SchedulerState {
  explicit SchedulerState(SchedulerOptions o) : options(o), random(o.seed, "scheduler") {}

  uint32_t Schedule(Strand* strand, MonotonicTime at, MonotonicTime local_due, Task task);
  Task Free(uint32_t slot);
  bool Cancel(TimerId id);
  void DropEventsOf(Strand* strand);
  void CollectGarbage();
  // Fires what is due; false when there is nothing at or before `end`.
  bool Advance(MonotonicTime end);
  void Fire(uint32_t slot);
  size_t Pick();
  bool RunOne();
  void Preempt(Duration d);
  void Mix(uint64_t value) { digest = (digest ^ value) * 0x9e3779b97f4a7c15ull + (digest >> 32); }

  const SchedulerOptions options;
  Random random;
  MonotonicTime now{1};
  Duration blocked{0};  // Of the running task.
  Strand* running = nullptr;
  bool stopped = false;
  int dying = 0;  // Machines that were killed and still have tasks under way.
  int preempted = 0;
  MonotonicTime preempted_until = MonotonicTime::Max();  // Of the innermost preemption.
  Machine* supervisor = nullptr;
  std::vector<Strand*> ready;
  std::vector<HeapEntry> heap;
  std::vector<Event> events;
  std::vector<uint32_t> free_events;
  uint64_t last_number = 0;
  uint64_t last_strand = 0;
  size_t machines = 0;
  size_t garbage = 0;
  uint64_t steps = 0;
  uint64_t digest = 0;
  Scheduler::Watcher watcher;
};

// A strand (one thread) or a pool (several).
class Strand final : public Executor {
 public:
  Strand(SchedulerState* state, Machine* machine, std::string name, size_t threads,
         size_t max_queued)
      : state_(state),
        machine_(machine),
        name_(std::move(name)),
        threads_(threads),
        max_queued_(max_queued),
        number_(++state->last_strand),
        priority_(state->random.Next()) {
    machine_->strands_.push_back(this);
  }
  ~Strand() override {
    CHECK(state_->running != this) << "strand " << name_ << " is destroyed by its own task";
    if (machine_ == nullptr) return;
    std::erase(machine_->strands_, this);
    Die();
  }
  Strand(const Strand&) = delete;
  Strand& operator=(const Strand&) = delete;

  void Post(Task task) override {
    if (machine_ == nullptr || machine_->dying_) return;
    if (state_->blocked > Duration(0)) {
      state_->Schedule(this, state_->now + state_->blocked, {0}, std::move(task));
    } else {
      Enqueue(std::move(task));
    }
  }
  bool TryPost(Task&& task) override {
    if (machine_ == nullptr || queue_.size() >= max_queued_) return false;
    Post(std::move(task));
    return true;
  }
  TimerId PostAfter(Duration delay, Task task) override {
    if (machine_ == nullptr || machine_->dying_) return TimerId::kNone;
    delay = std::max(delay, Duration(0));
    const MonotonicTime local_due = machine_->clock()->Now() + delay;
    const MonotonicTime at = state_->now + state_->blocked + machine_->clock()->TrueDuration(delay);
    const uint32_t slot = state_->Schedule(this, at, local_due, std::move(task));
    return TimerId{uint64_t{state_->events[slot].generation} << 32 | slot};
  }
  bool Cancel(TimerId id) override { return state_->Cancel(id); }
  bool InThread() const override { return state_->running == this; }

  void Enqueue(Task task) {
    queue_.push_back(std::move(task));
    if (ready_at_ != kNotReady || waking_) return;
    const Duration max = state_->options.max_wake_delay;
    if (max > Duration(0) && busy_ == 0 && state_->running != this && state_->random.OneIn(2)) {
      // As if a thread were busy until it has woken.
      waking_ = true;
      ++busy_;
      const auto delay =
          static_cast<int64_t>(state_->random.Uniform(static_cast<uint64_t>(max.count())));
      state_->Schedule(this, state_->now + Duration(delay), {0}, nullptr);
    }
    UpdateReady();
  }
  void OnThreadFree() {
    --busy_;
    waking_ = false;
    UpdateReady();
  }

  // While one of its tasks is preempted.
  void OccupyThread(bool occupied) {
    occupied ? ++busy_ : --busy_;
    UpdateReady();
  }

  // Keeps the set of strands that could run.
  void UpdateReady() {
    const bool ready = machine_ != nullptr && !machine_->paused() && !machine_->dying_ &&
                       !queue_.empty() && busy_ < threads_ &&
                       (state_->preempted == 0 || machine_ != state_->supervisor);
    std::vector<Strand*>& all = state_->ready;
    if (ready && ready_at_ == kNotReady) {
      ready_at_ = all.size();
      ready_since_ = ++state_->last_number;
      all.push_back(this);
    } else if (!ready && ready_at_ != kNotReady) {
      all[ready_at_] = all.back();
      all[ready_at_]->ready_at_ = ready_at_;
      all.pop_back();
      ready_at_ = kNotReady;
    }
  }

  void RunOne() {
    if (threads_ > 1) {  // Several threads have taken a task each; any may be first.
      const size_t n = std::min(queue_.size(), threads_ - busy_);
      std::swap(queue_[0], queue_[state_->random.Uniform(n)]);
    }
    Task task = std::move(queue_.front());
    queue_.pop_front();
    state_->running = this;
    std::move(task)();
    task = nullptr;  // While it counts as running: what it owned may post.
    state_->running = nullptr;
    if (const Duration max = state_->options.max_task_time;
        max > Duration(0) && state_->random.OneIn(4)) {
      state_->blocked += Duration(
          static_cast<int64_t>(state_->random.Uniform(static_cast<uint64_t>(max.count()))));
    }
    if (const Duration blocked = std::exchange(state_->blocked, Duration(0));
        blocked > Duration(0) && machine_ != nullptr) {
      ++busy_;
      state_->Schedule(this, state_->now + blocked, {0}, nullptr);
    }
    ready_since_ = ++state_->last_number;
    UpdateReady();
  }

  // Forgets everything; from here on it takes nothing.
  void Die() {
    machine_ = nullptr;
    UpdateReady();
    state_->DropEventsOf(this);
    std::deque<Task> dropped;  // They may own anything, and post as they go.
    dropped.swap(queue_);
  }

  Machine* machine() const { return machine_; }
  size_t queued() const { return queue_.size(); }
  const std::string& name() const { return name_; }
  uint64_t number() const { return number_; }
  uint64_t ready_since() const { return ready_since_; }
  uint64_t priority() const { return priority_; }
  void set_priority(uint64_t priority) { priority_ = priority; }

 private:
  SchedulerState* const state_;
  Machine* machine_;  // Null: its process is dead.
  const std::string name_;
  const size_t threads_;
  const size_t max_queued_;
  const uint64_t number_;
  uint64_t priority_;
  size_t busy_ = 0;  // Threads that are blocked or not awake yet.
  bool waking_ = false;
  size_t ready_at_ = kNotReady;  // In SchedulerState::ready.
  uint64_t ready_since_ = 0;
  std::deque<Task> queue_;
};

// --- Events

uint32_t SchedulerState::Schedule(Strand* strand, MonotonicTime at, MonotonicTime local_due,
                                  Task task) {
  if (free_events.empty()) {
    free_events.push_back(static_cast<uint32_t>(events.size()));
    events.emplace_back();
  }
  const uint32_t slot = free_events.back();
  free_events.pop_back();
  Event& event = events[slot];
  event.strand = strand;
  event.local_due = local_due;
  event.task = std::move(task);
  heap.push_back({at, ++last_number, slot, event.generation});
  std::push_heap(heap.begin(), heap.end(), std::greater<>());
  return slot;
}

Task SchedulerState::Free(uint32_t slot) {
  Event& event = events[slot];
  event.strand = nullptr;
  ++event.generation;
  free_events.push_back(slot);
  return std::exchange(event.task, nullptr);
}

bool SchedulerState::Cancel(TimerId id) {
  const auto slot = static_cast<uint32_t>(id);
  const auto generation = static_cast<uint32_t>(static_cast<uint64_t>(id) >> 32);
  if (id == TimerId::kNone || events[slot].generation != generation) return false;
  ++garbage;
  CollectGarbage();
  const Task dropped = Free(slot);  // Dies last: it may own anything, even the caller's strand.
  return true;
}

void SchedulerState::DropEventsOf(Strand* strand) {
  std::vector<Task> dropped;
  for (uint32_t slot = 0; slot < events.size(); ++slot) {
    if (events[slot].strand != strand) continue;
    dropped.push_back(Free(slot));
    ++garbage;
  }
}

void SchedulerState::CollectGarbage() {
  if (garbage < kMinGarbage || garbage < heap.size() / 2) return;
  std::erase_if(heap,
                [this](const HeapEntry& e) { return events[e.slot].generation != e.generation; });
  std::make_heap(heap.begin(), heap.end(), std::greater<>());
  garbage = 0;
}

bool SchedulerState::Advance(MonotonicTime end) {
  bool fired = false;
  while (!heap.empty()) {
    const HeapEntry first = heap.front();
    const bool stale = events[first.slot].generation != first.generation;
    if (!stale && first.at > (fired ? now : end)) break;
    std::pop_heap(heap.begin(), heap.end(), std::greater<>());
    heap.pop_back();
    if (stale) {
      if (garbage > 0) --garbage;
      continue;
    }
    now = std::max(now, first.at);
    Fire(first.slot);
    fired = true;
  }
  return fired;
}

void SchedulerState::Fire(uint32_t slot) {
  Strand* strand = events[slot].strand;
  MachineClock* clock = strand->machine()->clock();
  if (const MonotonicTime due = events[slot].local_due; due.nanos > 0 && clock->Now() < due) {
    // The clock was slowed down meanwhile.  The event keeps its slot, and so the timer its id.
    const MonotonicTime at = now + clock->TrueDuration(due - clock->Now());
    heap.push_back({at, ++last_number, slot, events[slot].generation});
    std::push_heap(heap.begin(), heap.end(), std::greater<>());
    return;
  }
  if (!events[slot].task) {
    Free(slot);
    return strand->OnThreadFree();
  }
  // The task stays in its slot, so that it can be cancelled while it waits for its turn.
  strand->Enqueue([this, slot, generation = events[slot].generation] {
    if (events[slot].generation == generation) Free(slot)();
  });
}

// --- Tasks

size_t SchedulerState::Pick() {
  if (ready.size() == 1) return 0;
  switch (options.order) {
    case TaskOrder::kUniform:
      return random.Uniform(ready.size());
    case TaskOrder::kFifo:
      return static_cast<size_t>(std::ranges::min_element(ready, {}, &Strand::ready_since) -
                                 ready.begin());
    case TaskOrder::kPriorities:
      if (random.OneIn(kPriorityChange)) {
        ready[random.Uniform(ready.size())]->set_priority(random.Next());
      }
      return static_cast<size_t>(std::ranges::max_element(ready, {}, &Strand::priority) -
                                 ready.begin());
  }
  return 0;
}

bool SchedulerState::RunOne() {
  if (ready.empty()) return false;
  Strand* strand = ready[Pick()];
  ++steps;
  Machine* const machine = strand->machine();
  ++machine->steps_;
  Mix(static_cast<uint64_t>(now.nanos) ^ strand->number() << 48);
  if (watcher) watcher(machine->name(), strand->name());
  ++machine->tasks_under_way_;
  strand->RunOne();
  if (--machine->tasks_under_way_ == 0 && std::exchange(machine->dying_, false)) {
    --dying;
    machine->Bury();
  }
  return true;
}

// An inner preemption ends no later than the one around it, and a kill ends them all.
void SchedulerState::Preempt(Duration d) {
  if (blocked > Duration(0) || preempted >= kMaxNestedPreemptions) return;
  const auto update_supervisor = [this] {
    if (supervisor == nullptr) return;
    for (Strand* strand : supervisor->strands_) strand->UpdateReady();
  };
  const MonotonicTime end = std::min(now + d, preempted_until);
  const MonotonicTime outer_end = std::exchange(preempted_until, end);
  Strand* const strand = std::exchange(running, nullptr);
  ++preempted;
  strand->OccupyThread(true);
  update_supervisor();
  while (!stopped && dying == 0) {
    if (RunOne() || Advance(end)) continue;
    now = end;
    break;
  }
  --preempted;
  strand->OccupyThread(false);
  update_supervisor();
  running = strand;
  preempted_until = outer_end;
}

// --- Scheduler

Scheduler::Scheduler(SchedulerOptions options)
    : state_(std::make_unique<SchedulerState>(options)) {}

Scheduler::~Scheduler() {
  for (const Event& event : state_->events) {
    CHECK(event.strand == nullptr) << "a machine outlives its scheduler";
  }
}

MonotonicTime Scheduler::Now() const { return state_->now + state_->blocked; }

bool Scheduler::Step() {
  while (state_->ready.empty()) {
    if (!state_->Advance(MonotonicTime::Max())) return false;
  }
  return state_->RunOne();
}

void Scheduler::Stop() { state_->stopped = true; }

void Scheduler::RunReady() {
  do {
    while (!state_->stopped && state_->RunOne()) {
    }
  } while (!state_->stopped && state_->Advance(state_->now));
}

void Scheduler::RunFor(Duration d) {
  const MonotonicTime end = state_->now + d;
  do {
    while (!state_->stopped && state_->RunOne()) {
    }
  } while (!state_->stopped && state_->Advance(end));
  // A preemption may have lasted beyond the end.
  if (!state_->stopped) state_->now = std::max(state_->now, end);
}

bool Scheduler::RunUntil(const std::function<bool()>& done, Duration limit) {
  const MonotonicTime end = state_->now + limit;
  while (!done()) {
    if (!state_->RunOne() && !state_->Advance(end)) return false;
  }
  return true;
}

void Scheduler::Block(Duration d) {
  if (state_->running != nullptr) state_->blocked += d;
}

void Scheduler::PostAt(Executor* strand, MonotonicTime at, Task task) {
  auto* s = static_cast<Strand*>(strand);
  if (s->machine() != nullptr) state_->Schedule(s, std::max(at, Now()), {0}, std::move(task));
}

void Scheduler::SetSupervisor(Machine* machine) { state_->supervisor = machine; }

void Scheduler::Watch(Watcher watcher) { state_->watcher = std::move(watcher); }

uint64_t Scheduler::steps() const { return state_->steps; }
uint64_t Scheduler::digest() const { return state_->digest; }
void Scheduler::Mix(uint64_t value) { state_->Mix(value); }

// --- Machine

Machine::Machine(Scheduler* scheduler, std::string name, ClockError error)
    : scheduler_(scheduler),
      name_(std::move(name)),
      number_(scheduler->state_->machines++),
      clock_(scheduler, error) {}

Machine::~Machine() { CHECK(strands_.empty()) << "strands outlive their machine " << name_; }

std::unique_ptr<Executor> Machine::NewStrand(std::string name, size_t max_queued) {
  return std::make_unique<Strand>(scheduler_->state_.get(), this, std::move(name), 1, max_queued);
}

std::unique_ptr<TaskRunner> Machine::NewPool(std::string name, size_t threads, size_t max_queued) {
  return std::make_unique<Strand>(scheduler_->state_.get(), this, std::move(name), threads,
                                  max_queued);
}

void Machine::Preempt(Duration d) {
  SchedulerState* state = scheduler_->state_.get();
  if (state->running != nullptr && state->running->machine() == this) state->Preempt(d);
}

void Machine::Pause() {
  paused_ = true;
  for (Strand* strand : strands_) strand->UpdateReady();
}

void Machine::Resume() {
  paused_ = false;
  for (Strand* strand : strands_) strand->UpdateReady();
}

size_t Machine::LongestQueue() const {
  size_t most = 0;
  for (const Strand* strand : strands_) most = std::max(most, strand->queued());
  return most;
}

void Machine::Kill() {
  ++life_;
  if (tasks_under_way_ == 0) return Bury();
  if (!std::exchange(dying_, true)) ++scheduler_->state_->dying;
  for (Strand* strand : strands_) strand->UpdateReady();
}

void Machine::Bury() {
  while (!strands_.empty()) {  // What dies with one strand may own others, or make new ones.
    Strand* strand = strands_.back();
    strands_.pop_back();
    strand->Die();
  }
  paused_ = false;
  for (const auto& task : on_kill_) task();
}

}  // namespace tikv::sim
