#include "client/c/future.h"

#include "client/driver/refusal.h"

namespace tikv::client {
namespace {

thread_local bool in_callback = false;

FuturePtr NewFuture() { return std::make_shared<tikv_future>(); }

void RunCallback(Task callback) {
  if (!callback) return;
  const bool outer = std::exchange(in_callback, true);
  std::move(callback)();
  in_callback = outer;
}

}  // namespace

CallResult::CallResult(std::vector<KeyValue> found) : pairs(std::move(found)) {
  pair_views.reserve(pairs.size());
  for (const auto& pair : pairs) pair_views.push_back({BytesOf(pair.first), BytesOf(pair.second)});
}

tikv_future* Future::Failed(const absl::Status& status) {
  const FuturePtr future = NewFuture();
  future->users_reference_ = future;
  future->Finish(status);
  return future.get();
}

FuturePtr Future::Create(const Handle* handle, Abandonment abandonment) {
  if (handle == nullptr) return Failed(NullHandle())->users_reference_;
  FuturePtr future = NewFuture();
  future->client_ = handle->client;
  future->abandonment_ = std::move(abandonment);
  if (const absl::Status added = handle->client->Add(future); !added.ok())
    return Failed(added)->users_reference_;
  future->users_reference_ = future;
  return future;
}

bool Future::IsPending(const FuturePtr& future) { return !future->ready(); }

bool Future::InCallback() { return in_callback; }

void Future::Release() {
  if (inherited()) return;
  const FuturePtr self = std::move(users_reference_);
  std::unique_ptr<Handle> untaken;  // Goes now, and not whenever the client's thread lets go.
  const MutexLock lock(&mutex_);
  if (!has_callback_) untaken = std::move(result_.handle);
}

void Future::Finish(const absl::Status& status, CallResult result) {
  Task callback;
  TimerId timeout = TimerId::kNone;
  {
    const MutexLock lock(&mutex_);
    if (ready_) return;
    code_ = CodeFor(status);
    if (!status.ok()) message_ = Message(status);
    result_ = std::move(result);
    callback = std::move(callback_);
    timeout = timeout_;
    ready_.store(true, std::memory_order_release);
  }
  if (timeout != TimerId::kNone) client_->strand().Cancel(timeout);
  if (client_ != nullptr) client_->Remove(static_cast<tikv_future*>(this));
  waiters_.Unpark();
  RunCallback(std::move(callback));
}

void Future::Abandon(const absl::Status& why) {
  Finish(abandonment_.undetermined ? OutcomeUnknown(Message(why)) : why);
}

void Future::Interrupt(const absl::Status& why) {
  if (ready()) return;
  const std::shared_ptr<TxnSession> session = abandonment_.session.lock();
  session != nullptr ? session->InterruptNow(why) : Abandon(why);
}

void Future::Cancel() {
  if (ready()) return;
  client_->strand().Post(
      [self = users_reference_] { self->Interrupt(Cancelled("the call was cancelled")); });
}

void Future::SetTimeout(std::chrono::milliseconds timeout) {
  if (ready()) return;
  const MutexLock lock(&mutex_);
  if (ready_) return;
  client_->strand().Cancel(timeout_);
  timeout_ = client_->strand().PostAfter(timeout, [self = users_reference_, timeout] {
    self->Interrupt(DeadlineExceeded("no answer within {} ms", timeout.count()));
  });
}

absl::Status Future::WhenReady(Task task) {
  if (!inherited()) {
    const MutexLock lock(&mutex_);
    if (std::exchange(has_callback_, true))
      return FailedPrecondition("the future already has a callback or a queue");
    if (!ready_) callback_.swap(task);
  }
  RunCallback(std::move(task));
  return absl::OkStatus();
}

bool Future::Wait(Duration limit) {
  if (ready() || in_callback) return ready();
  const auto began = std::chrono::steady_clock::now();
  for (Duration left = limit; left > Duration(0);) {
    waiters_.Park(left);
    if (ready()) {
      waiters_.Unpark();  // For the next one.
      return true;
    }
    if (limit != Duration::max()) left = limit - (std::chrono::steady_clock::now() - began);
  }
  return false;
}

const char* Future::message() {
  if (ready_) return message_.c_str();
  return inherited() ? "the call was made before a fork" : "";
}

const CallResult& Future::result() const {
  static const CallResult* const kNone = new CallResult;
  return ready_ ? result_ : *kNone;
}

}  // namespace tikv::client

using namespace tikv;          // NOLINT: the C functions cannot be inside.
using namespace tikv::client;  // NOLINT

tikv_code tikv_future_wait(tikv_future* future) {
  return future->Wait(Duration::max()) ? future->code() : TIKV_INVALID_STATE;
}

bool tikv_future_poll(tikv_future* future, uint32_t wait_ms) {
  return future->Wait(std::chrono::milliseconds(wait_ms));
}

tikv_code tikv_future_set_callback(tikv_future* future, tikv_callback callback, void* argument) {
  if (callback == nullptr) return Report(InvalidArgument("the callback is NULL"));
  return Report(future->WhenReady([=] { callback(future, argument); }));
}

void tikv_future_cancel(tikv_future* future) { future->Cancel(); }

void tikv_future_set_timeout(tikv_future* future, uint32_t timeout_ms) {
  future->SetTimeout(std::chrono::milliseconds(timeout_ms));
}

void tikv_future_destroy(tikv_future* future) {
  if (future != nullptr) future->Release();
}

const char* tikv_future_message(tikv_future* future) { return future->message(); }

bool tikv_future_value(tikv_future* future, tikv_bytes* value) {
  const std::optional<std::string>& found = future->result().value;
  *value = found ? BytesOf(*found) : tikv_bytes{"", 0};
  return found.has_value();
}

size_t tikv_future_pairs(tikv_future* future, const tikv_pair** pairs) {
  const std::vector<tikv_pair>& views = future->result().pair_views;
  *pairs = views.data();
  return views.size();
}

int64_t tikv_future_number(tikv_future* future) { return future->result().number; }

uint32_t tikv_future_next_limit(tikv_future* future) {
  return NextPageLimit(future->result().pairs);
}
