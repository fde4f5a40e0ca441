#include "lib/sim/fibers.h"

#include <sys/mman.h>
#include <ucontext.h>

#include <list>

#include "lib/base/check.h"

namespace tikv::sim {
namespace {

struct Fiber {
  static constexpr size_t kStackBytes = 1 << 20, kGuardBytes = 64 << 10;

  explicit Fiber(Task work) : task(std::move(work)) {
    CHECK(stack != MAP_FAILED && mprotect(stack, kGuardBytes, PROT_NONE) == 0 &&
          getcontext(&context) == 0);
    context.uc_stack = {.ss_sp = stack, .ss_flags = 0, .ss_size = kStackBytes};
    context.uc_link = &caller;
#ifdef __x86_64__
    // tcmalloc's stack traces would follow it into the creator's stack, which may be gone by then.
    context.uc_mcontext.gregs[REG_RBP] = 0;
#endif
    makecontext(&context, reinterpret_cast<void (*)()>(&Run), 1,
                this);  // glibc passes whole pointers.
  }
  ~Fiber() { munmap(stack, kStackBytes); }
  Fiber(const Fiber&) = delete;
  Fiber& operator=(const Fiber&) = delete;

  static void Run(Fiber* self) {
    std::exchange(self->task, nullptr)();
    self->ended = true;
  }

  Task task;
  void* const stack =
      mmap(nullptr, kStackBytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
  ucontext_t context{}, caller{};
  bool ended = false;
};

struct FiberThread final : Thread {
  ~FiberThread() override { ended->Wait(std::nullopt); }

  std::shared_ptr<Signal> ended;
};

}  // namespace

struct Fibers::State {
  using Id = std::list<Fiber>::iterator;

  void Resume(Id fiber) {
    running = fiber;
    CHECK_EQ(swapcontext(&fiber->caller, &fiber->context), 0);
    running.reset();
    if (fiber->ended) fibers.erase(fiber);
  }
  void Wake(Id fiber) {
    strand->Post([this, fiber] { Resume(fiber); });
  }

  std::unique_ptr<Executor> strand;
  std::list<Fiber> fibers;
  std::optional<Id> running;
};

class Fibers::FiberSignal final : public Signal {
 public:
  explicit FiberSignal(const std::shared_ptr<State>& state) : state_(state) {}

  void Notify() override {
    notified_ = true;
    WakeWaiter();
  }

  bool Wait(std::optional<Duration> timeout) override {
    if (!notified_) {
      State& state = *state_.lock();  // A stack that is never unwound must not own it.
      CHECK(state.running.has_value()) << "only a thread of this machine may wait";
      const State::Id self = waiter_.emplace(state.running.value());
      const TimerId timer = timeout ? state.strand->PostAfter(std::max(*timeout, Duration()),
                                                              [this] { WakeWaiter(); })
                                    : TimerId::kNone;
      CHECK_EQ(swapcontext(&self->context, &self->caller), 0);
      state.strand->Cancel(timer);
    }
    return std::exchange(notified_, false);
  }

 private:
  void WakeWaiter() {
    const std::optional<State::Id> waiter = std::exchange(waiter_, std::nullopt);
    if (const auto state = state_.lock(); state != nullptr && waiter) state->Wake(*waiter);
  }

  const std::weak_ptr<State> state_;
  std::optional<State::Id> waiter_;
  bool notified_ = false;
};

Fibers::Fibers(Machine* machine) : clock_(*machine->clock()), state_(std::make_shared<State>()) {
  state_->strand = machine->NewStrand("fibers");
}

std::unique_ptr<Signal> Fibers::NewSignal() { return std::make_unique<FiberSignal>(state_); }

std::unique_ptr<Thread> Fibers::Start(const std::string&, Task task) {
  auto thread = std::make_unique<FiberThread>();
  thread->ended = NewSignal();
  Post([task = std::move(task), ended = thread->ended]() mutable {
    std::exchange(task, nullptr)();
    ended->Notify();
  });
  return thread;
}

void Fibers::Post(Task task) {
  state_->Wake(state_->fibers.emplace(state_->fibers.end(), std::move(task)));
}

bool Fibers::TryPost(Task&& task) {
  Post(std::move(task));
  return true;
}

}  // namespace tikv::sim
