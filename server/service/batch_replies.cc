#include <algorithm>
#include <chrono>
#include <utility>

#include "server/service/batch_stream.h"

namespace tikv::server {

void BatchReplies::BeginMessage(size_t commands) {
  std::lock_guard lock(mutex_);
  if (finished_) return;
  dispatching_ = true;
  SetInFlight(in_flight_ + commands);
  if (paused_ || !AdmissionController::ShouldPause(in_flight_, /*unread=*/0)) return;
  paused_ = true;
  stream_.Pause();  // Under the lock, or another thread's Resume could come before it.
}

bool BatchReplies::AdmitMessage() {
  StreamLoad load{
      .socket_wait = stream_.context().behind(),
      .timeout = std::chrono::milliseconds(patience_ms_.load(std::memory_order_relaxed))};
  {
    std::lock_guard lock(mutex_);
    load.in_flight = in_flight_ - static_cast<size_t>(pending_.responses_size());
    load.send_backlog = backlog_.Expected(in_flight_);
  }
  return !deps_.admission->AdmitMessage(load, deps_.clock->Now());
}

void BatchReplies::SendRefusal(std::string message, Duration gather) {
  {
    std::lock_guard lock(mutex_);
    backlog_.OnSent(0, message.size(), deps_.clock->Now());
  }
  stream_.raw().Send(std::move(message));
  stream_.context().LetGather(gather);
}

void BatchReplies::AddHealthFeedback(uint64_t id) {
  Add(id, 0, [this](Message::Response* reply) {
    deps_.health->Fill(pending_.mutable_health_feedback());
    *reply->mutable_gethealthfeedback()->mutable_health_feedback() = pending_.health_feedback();
  });
}

void BatchReplies::SetInFlight(size_t requests) {
  deps_.admission->OnInFlight(in_flight_, requests);
  in_flight_ = requests;
}

void BatchReplies::EndMessage() {
  bool large = false;
  {
    std::lock_guard lock(mutex_);
    large = pending_bytes_ >= kGatherBytes;
  }
  if (large) Flush();
}

void BatchReplies::EndMessages() {
  {
    std::lock_guard lock(mutex_);
    dispatching_ = false;
  }
  Flush();
}

void BatchReplies::HalfClose() {
  {
    std::lock_guard lock(mutex_);
    half_closed_ = true;
  }
  Flush();
}

void BatchReplies::Fail(absl::Status status) {
  Flush();  // Answers to messages before.
  Abandon();
  stream_.Finish(std::move(status));
}

void BatchReplies::OnDrained() { Flush(); }

void BatchReplies::Abandon() {
  std::lock_guard lock(mutex_);
  finished_ = true;
  SetInFlight(0);
  pending_.Clear();
}

void BatchReplies::Unschedule() {
  const MonotonicTime now = deps_.clock->Now();
  std::lock_guard lock(mutex_);
  deps_.admission->OnWaited(WaitStage::kReply, now - scheduled_at_, now);
  scheduled_ = false;
}

void BatchReplies::Flush() {
  std::unique_lock send_lock(send_mutex_);
  Message message;
  size_t bytes = 0;
  MonotonicTime since;
  bool finish = false;
  bool resume = false;
  {
    std::lock_guard lock(mutex_);
    if (finished_) return;
    message.Swap(&pending_);
    bytes = std::exchange(pending_bytes_, 0);
    since = pending_since_;
    SetInFlight(in_flight_ - static_cast<size_t>(message.responses_size()));
    finish = half_closed_ && in_flight_ == 0;
    finished_ = finish;
    if (message.responses_size() > 0) AttachHealth(&message);
  }
  const auto answers = static_cast<size_t>(message.responses_size());
  if (answers > 0) stream_.Send(message);
  const MonotonicTime now = deps_.clock->Now();
  if (answers > 0) deps_.observer->OnBatchResponse(answers, now - since);
  if (finish) return stream_.Finish(absl::OkStatus());
  unread_.store(stream_.pending_bytes(), std::memory_order_relaxed);
  const size_t unread = unread_;
  {
    std::lock_guard lock(mutex_);
    if (answers > 0) backlog_.OnSent(answers, bytes, now);
    backlog_.OnLeft(unread, now);
    resume = paused_ && AdmissionController::MayResume(in_flight_, unread);
    if (resume) paused_ = false;
    if (!paused_ && AdmissionController::ShouldPause(in_flight_, unread)) {
      paused_ = true;
      stream_.Pause();
    }
  }
  // On the stream's loop this takes the next message at once, whose answers come back here.
  send_lock.unlock();
  if (resume) stream_.Resume();
}

void BatchReplies::AttachHealth(Message* message) {
  message->set_transport_layer_load(deps_.health->transport_load());
  const MonotonicTime now = deps_.clock->Now();
  if (now < next_health_) return;
  next_health_ = now + std::chrono::seconds(1);
  if (!message->has_health_feedback()) deps_.health->Fill(message->mutable_health_feedback());
}

}  // namespace tikv::server
