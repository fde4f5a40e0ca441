#include "operator/kube/events.h"

#include <absl/time/time.h>
#include <fmt/core.h>

#include <algorithm>

namespace tikv_operator::kube {
namespace {

constexpr tikv::Duration kSimilarWithin = std::chrono::minutes(10);
constexpr int kSimilarTexts = 10;
constexpr double kBurst = 25;
constexpr double kPerSecond = 1.0 / 300;
constexpr tikv::Duration kServerKeeps = std::chrono::hours(1);
constexpr size_t kMostLines = 4096;
constexpr size_t kMostText = 1024;  // What the API server takes.

std::string Time(tikv::WallTime time) {
  return api::FormatTime(absl::FromUnixSeconds(time.seconds()));
}

}  // namespace

std::optional<EventCounter::Line> EventCounter::Count(const Happening& h, tikv::WallTime now) {
  ForgetOld(now);
  if (!Allowed(h.uid, now)) return std::nullopt;
  const std::string kind = fmt::format("{}\n{}\n{}", h.uid, h.warning, h.reason);
  std::string key = fmt::format("{}\n{}", kind, h.message);
  std::string message = h.message;
  if (!lines_.contains(key) && TooSimilar(kind, now)) {
    key = kind;
    message.insert(0, "(combined from similar events): ");
  }
  const auto [it, added] = lines_.try_emplace(key);
  Line& line = it->second;
  if (added) line = {fmt::format("{}.{:x}", h.about.name, now.nanos + ++made_), {}, 0, now, {}};
  ++line.count;
  line.last = now;
  line.message = message.substr(0, kMostText);
  return line;
}

bool EventCounter::Allowed(const std::string& uid, tikv::WallTime now) {
  return allowances_.try_emplace(uid, kPerSecond, kBurst).first->second.TryTake(now);
}

bool EventCounter::TooSimilar(const std::string& key, tikv::WallTime now) {
  Similar& similar = similar_.try_emplace(key, Similar{now}).first->second;
  if (now - similar.since > kSimilarWithin) similar = {now};
  return ++similar.texts > kSimilarTexts;
}

void EventCounter::ForgetOld(tikv::WallTime now) {
  std::erase_if(lines_, [now](const auto& l) { return now - l.second.last > kServerKeeps; });
  std::erase_if(similar_, [now](const auto& s) { return now - s.second.since > kSimilarWithin; });
  std::erase_if(allowances_, [now](const auto& a) { return a.second.Level(now) >= kBurst; });
  if (lines_.size() >= kMostLines) lines_.clear();  // They are counted from 1 again: no harm.
}

EventRecorder::EventRecorder(Client* client, tikv::Executor* strand, tikv::Clock* clock,
                             std::string component, tikv::log::Logger log)
    : client_(client),
      strand_(strand),
      clock_(clock),
      component_(std::move(component)),
      log_(std::move(log)) {}

void EventRecorder::Record(Happening happening) {
  LOG_INFO(log_, "event", {"about", happening.about}, {"reason", happening.reason},
           {"message", happening.message});
  strand_->TryPost([this, happening = std::move(happening)] { Write(happening); });
}

void EventRecorder::Write(const Happening& h) {
  const std::optional<EventCounter::Line> line = counter_.Count(h, clock_->Wall());
  if (!line.has_value()) return;
  absl::Status status = absl::NotFoundError("");
  if (line->count > 1) {
    const std::string ns = h.about.ns.empty() ? "default" : h.about.ns;
    status = client_
                 ->Merge({&kEvents, ns, line->name}, {{"count", line->count},
                                                      {"lastTimestamp", Time(line->last)},
                                                      {"message", line->message}})
                 .status();
  }
  // Old events are deleted by the server.
  if (absl::IsNotFound(status)) status = Create(h, *line);
  if (!status.ok()) LOG_WARN(log_, "event not written", {"about", h.about}, {"why", status});
}

absl::Status EventRecorder::Create(const Happening& h, const EventCounter::Line& line) {
  const std::string ns = h.about.ns.empty() ? "default" : h.about.ns;
  const Json about{{"apiVersion", h.about.resource->api_version},
                   {"kind", h.about.resource->kind},
                   {"namespace", h.about.ns},
                   {"name", h.about.name},
                   {"uid", h.uid}};
  return client_
      ->Create(kEvents, {{"apiVersion", "v1"},
                         {"kind", "Event"},
                         {"metadata", {{"name", line.name}, {"namespace", ns}}},
                         {"involvedObject", about},
                         {"type", h.warning ? "Warning" : "Normal"},
                         {"reason", h.reason},
                         {"message", line.message},
                         {"count", line.count},
                         {"firstTimestamp", Time(line.first)},
                         {"lastTimestamp", Time(line.last)},
                         {"source", {{"component", component_}}},
                         {"reportingComponent", component_}})
      .status();
}

}  // namespace tikv_operator::kube
