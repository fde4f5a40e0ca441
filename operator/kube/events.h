// The lines that `kubectl describe` shows below an object.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "lib/env/executor.h"
#include "lib/env/token_bucket.h"
#include "lib/log/logger.h"
#include "operator/kube/client.h"

namespace tikv_operator::kube {

// What happened to an object.
struct Happening {
  ObjectRef about;
  std::string uid;  // Of the object; without it nobody finds the event.
  bool warning = false;
  std::string reason;  // In CamelCase, for programs.
  std::string message;
};

// Decides what becomes of happenings, so that a loop does not flood the API server: what repeats is
// counted, more than ten texts with one reason within ten minutes become one, and an object may
// have 25 at once and then one every five minutes.  Pure, not thread-safe.
class EventCounter {
 public:
  // One event object as it should be now.
  struct Line {
    std::string name;
    std::string message;
    int64_t count = 0;  // 1: it is new.
    tikv::WallTime first, last;
  };
  // Nothing: it is dropped.
  std::optional<Line> Count(const Happening& happening, tikv::WallTime now);

 private:
  struct Similar {
    tikv::WallTime since;
    int texts = 0;
  };
  bool Allowed(const std::string& uid, tikv::WallTime now);
  bool TooSimilar(const std::string& key, tikv::WallTime now);
  void ForgetOld(tikv::WallTime now);

  std::map<std::string, Line> lines_;  // By object, type, reason and text.
  std::map<std::string, Similar> similar_;
  std::map<std::string, tikv::TokenBucket<tikv::WallTime>> allowances_;
  int64_t made_ = 0;  // Names differ even within one moment.
};

// Thread-safe.  Writing events never delays or fails anything else.
class EventRecorder {
 public:
  // `strand` is where calls block.  All must outlive it; destroyed when the strand does not run.
  EventRecorder(Client* client, tikv::Executor* strand, tikv::Clock* clock, std::string component,
                tikv::log::Logger log);

  // Dropped when too many wait to be written.
  void Record(Happening happening);

 private:
  void Write(const Happening& happening);
  absl::Status Create(const Happening& happening, const EventCounter::Line& line);

  Client* const client_;
  tikv::Executor* const strand_;
  tikv::Clock* const clock_;
  const std::string component_;
  const tikv::log::Logger log_;
  EventCounter counter_;  // On the strand.
};

}  // namespace tikv_operator::kube
