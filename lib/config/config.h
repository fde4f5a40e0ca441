// Reading, showing and changing a configuration declared as visitor.h describes.  C is such a
// struct: it has Visit(Visitor&) and `absl::Status Validate() const`.  A server's also has
// `static const KeyTable& Keys()`, by which files and changes are reviewed first (key_table.h).
#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/status.h"
#include "lib/config/key_table.h"
#include "lib/config/units.h"
#include "lib/config/visitor.h"

namespace tikv::config {

// Any such C, without its type.  Only for parameters: it refers to the configuration.
struct AnyConfig {
  // Visit is not const since readers store through it; the writers only look.
  template <class C>
  requires requires(C& c, Visitor& v) { c.Visit(v); }
  AnyConfig(const C& config) : visit([c = const_cast<C*>(&config)](Visitor* v) { c->Visit(*v); }) {
    if constexpr (requires { C::Keys(); }) keys = &C::Keys();
  }

  std::function<void(Visitor*)> visit;
  const KeyTable* keys = nullptr;
};

namespace internal {

absl::StatusOr<std::vector<std::string>> Load(std::string_view text, std::string_view name,
                                              bool strict, const AnyConfig& config);
absl::StatusOr<std::vector<std::string>> Change(std::string_view json, bool online_only,
                                                const AnyConfig& config);

}  // namespace internal

// Stores what the TOML text says into *config, whose other fields keep their values.  Returns one
// warning per key that is unknown ("tikv.toml:3: unknown key raftstore.x") or has no effect.
// InvalidArgument, with file, line, key, value and what is expected, for text that is not TOML,
// wrong types, values that are out of range or unsafe, and unknown keys if `strict` (a line for
// each); *config is then half changed.  Does not call Validate: command-line flags come after the
// file.
template <class C>
absl::StatusOr<std::vector<std::string>> LoadToml(std::string_view text, std::string_view file_name,
                                                  bool strict, C* config) {
  return internal::Load(text, file_name, strict, *config);
}

// Text that LoadToml reads back.
std::string ToToml(const AnyConfig& config, DurationStyle durations = DurationStyle::kTikv);

// What GET /config answers.
std::string ToJson(const AnyConfig& config, DurationStyle durations = DurationStyle::kTikv);

// Applies what POST /config carries, {"raftstore.raft-log-gc-threshold": 77} or the same nested:
// all of it or, on an error, nothing.  Numbers and booleans may be given as strings.
// InvalidArgument for unknown keys, wrong types, values that are out of range or unsafe, what
// Validate refuses and, if `online_only`, fields that cannot change while running.  *no_effect gets
// a sentence for each key that changes nothing.
template <class C>
absl::Status ChangeByJson(std::string_view json, bool online_only, C* config,
                          std::vector<std::string>* no_effect = nullptr) {
  C changed = *config;
  ASSIGN_OR_RETURN(std::vector<std::string> sentences,
                   internal::Change(json, online_only, changed));
  RETURN_IF_ERROR(changed.Validate());
  *config = std::move(changed);
  if (no_effect != nullptr) *no_effect = std::move(sentences);
  return absl::OkStatus();
}

// The TOML text with the keys that a change (as ChangeByJson takes it) names, at the values they
// have in `config`; all else in the text stays.  Errors as EditToml.
absl::StatusOr<std::string> PutIntoToml(std::string_view text, std::string_view json,
                                        const AnyConfig& config,
                                        DurationStyle durations = DurationStyle::kTikv);

// All fields with their values, in the order of declaration.
std::vector<KeyInfo> ListKeys(const AnyConfig& config,
                              DurationStyle durations = DurationStyle::kTikv);

// The configuration of a running program: read from any thread, changed by one at a time.
template <class C>
class Live {
 public:
  explicit Live(C config) : current_(std::make_shared<const C>(std::move(config))) {}

  std::shared_ptr<const C> Get() const {
    std::lock_guard lock(mutex_);
    return current_;
  }

  // Takes a new configuration over, or says why that cannot be done.
  using Observer = std::function<absl::Status(const C&)>;

  // `on_change` gets every later configuration, in the thread that changes it, one call at a time;
  // it must not change or observe.
  void Observe(Observer on_change) {
    std::lock_guard lock(change_mutex_);
    observers_.push_back(std::move(on_change));
  }

  // As ChangeByJson; the observers have taken it over when it returns OK.  When one of them cannot,
  // those before it get the old configuration again, and its error is the answer.
  absl::Status Change(std::string_view json, std::vector<std::string>* no_effect = nullptr) {
    std::lock_guard change_lock(change_mutex_);
    const auto old = Get();
    C changed = *old;
    RETURN_IF_ERROR(ChangeByJson(json, /*online_only=*/true, &changed, no_effect));
    auto next = std::make_shared<const C>(std::move(changed));
    for (size_t i = 0; i < observers_.size(); ++i) {
      const absl::Status status = observers_[i](*next);
      if (status.ok()) continue;
      for (size_t back = 0; back <= i; ++back) observers_[back](*old).IgnoreError();
      return status;
    }
    std::lock_guard lock(mutex_);
    current_ = std::move(next);
    return absl::OkStatus();
  }

 private:
  std::mutex change_mutex_;  // Held over a change and its observers.
  std::vector<Observer> observers_;
  mutable std::mutex mutex_;  // Of current_ only.
  std::shared_ptr<const C> current_;
};

}  // namespace tikv::config
