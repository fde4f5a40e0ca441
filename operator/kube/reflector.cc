#include "operator/kube/reflector.h"

#include "lib/base/status.h"
#include "operator/kube/backoff.h"
#include "operator/kube/lines.h"
#include "operator/kube/status.h"
#include "operator/kube/strand_receiver.h"

namespace tikv_operator::kube {
namespace {

using tikv::http::PercentEncode;

constexpr tikv::Duration kSilence = std::chrono::minutes(3);  // Bookmarks come once a minute.
constexpr tikv::Duration kTooShort = std::chrono::seconds(1);
constexpr int kReflectorPageSize = 100;  // A pod takes some 40 kB while it is parsed.

}  // namespace

// One request at a time, each with its own receiver.
class Reflector::Impl final : public tikv::http::ResponseReceiver {
 public:
  Impl(const Ports& ports, Selection selection, ObjectSink* sink)
      : ports_(ports), selection_(std::move(selection)), sink_(sink), backoff_(ports.random) {}
  ~Impl() override {
    Hangup();
    ports_.strand->Cancel(pause_);
  }

  void Resume() {
    if (listed_) return Watch();
    sink_->BeginList();
    streams_ ? StreamList() : GetPage("");
  }

  void OnHead(int status, const tikv::http::Headers& headers) override {
    heard_at_ = ports_.clock->Now();
    answer_ = {status, headers, {}};
    if (status == 200 && listed_) Recovered();
  }

  void OnPiece(std::string piece) override {
    heard_at_ = ports_.clock->Now();
    if (asked_ == Asked::kPage || answer_.status != 200) {
      answer_.body.append(piece);
    } else if (!lines_.Feed(piece, [this](std::string_view line) { OnEvent(line); })) {
      verdict_ = tikv::Unavailable("unterminated watch event");
    }
    if (!verdict_.ok()) Ended(verdict_);
  }

  void OnEnd(absl::Status status) override {
    if (status.ok()) status = ToStatus(answer_);
    if (status.ok() && asked_ == Asked::kPage) return OnPage();
    const bool lasted = events_ > 0 || ports_.clock->Now() - asked_at_ >= kTooShort;
    if (status.ok() && !lasted) status = tikv::Unavailable("the watch ended as soon as it began");
    Ended(status);
  }

 private:
  enum class Asked { kStreamedList, kPage, kWatch };

  // --- Requests.

  std::string Target(std::string_view query) const {
    return fmt::format("{}?labelSelector={}&{}",
                       CollectionPath(*selection_.resource, selection_.ns),
                       PercentEncode(selection_.label_selector), query);
  }

  // The server ends a watch after this long: not all of them at once.
  uint64_t WatchSeconds() { return ports_.random->Between(300, 600); }

  void StreamList() {
    Ask(Asked::kStreamedList,
        Target(fmt::format("watch=true&allowWatchBookmarks=true&sendInitialEvents=true&"
                           "resourceVersionMatch=NotOlderThan&resourceVersion=&timeoutSeconds={}",
                           WatchSeconds())));
  }

  // Without a version: as fresh as a read from etcd, so that it never goes back in time.
  void GetPage(const std::string& next) {
    Ask(Asked::kPage,
        Target(fmt::format("limit={}&continue={}", kReflectorPageSize, PercentEncode(next))));
  }

  void Watch() {
    Ask(Asked::kWatch, Target(fmt::format("watch=true&allowWatchBookmarks=true&resourceVersion={}&"
                                          "timeoutSeconds={}",
                                          PercentEncode(version_), WatchSeconds())));
  }

  void Ask(Asked what, const std::string& target) {
    Hangup();
    asked_ = what;
    asked_at_ = heard_at_ = ports_.clock->Now();
    answer_ = {};
    lines_ = {};
    events_ = 0;
    verdict_ = absl::OkStatus();
    receiver_ = std::make_shared<StrandReceiver>(ports_.strand, this);
    stream_ = ports_.client->Stream(target, receiver_);
    WatchSilence(kSilence);
  }

  void WatchSilence(tikv::Duration left) {
    silence_ = ports_.strand->PostAfter(left, [this] {
      const tikv::Duration silent = ports_.clock->Now() - heard_at_;
      if (silent < kSilence) return WatchSilence(kSilence - silent);
      Ended(tikv::Unavailable("the connection is dead: nothing received for {} s",
                              std::chrono::duration_cast<std::chrono::seconds>(silent).count()));
    });
  }

  void Hangup() {
    ports_.strand->Cancel(silence_);
    if (receiver_ != nullptr) receiver_->Close();
    receiver_ = nullptr;
    stream_ = nullptr;
  }

  // --- Answers.

  void OnEvent(std::string_view line) {
    if (!verdict_.ok()) return;
    const Json event = Json::parse(line, nullptr, false);
    const std::string type = TextAt(event, {"type"});
    const Json* object = Find(event, {"object"});
    if (object == nullptr) {
      verdict_ = tikv::Unavailable("a watch sent an invalid event");
      return;
    }
    if (type == "ERROR") {
      verdict_ = ToStatus(static_cast<int>(IntegerAt(*object, {"code"}).value_or(500)), *object);
      return;
    }
    ++events_;
    if (type == "DELETED") {
      sink_->Remove(*object);
    } else if (type != "BOOKMARK") {
      sink_->Put(*object);
    } else if (!listed_ && TextAt(*object, {"metadata", "annotations",
                                            "k8s.io/initial-events-end"}) == "true") {
      Listed();
    }
    // What a list is made of comes in any order.
    if (listed_) Advance(*object);
  }

  void OnPage() {
    const Json page = Json::parse(answer_.body, nullptr, false);
    const Json* items = Find(page, {"items"});
    if (items == nullptr) return Ended(tikv::Unavailable("a list without items"));
    if (items->is_array()) {
      for (const Json& item : *items) sink_->Put(item);
    }
    const std::string next = TextAt(page, {"metadata", "continue"});
    if (!next.empty()) return GetPage(next);
    Listed();
    Advance(page);
    Watch();
  }

  void Listed() {
    listed_ = true;
    sink_->EndList();
    Recovered();
  }

  void Recovered() {
    if (std::exchange(failing_, false)) sink_->Failing(absl::OkStatus());
  }

  void Advance(const Json& object) {
    version_ = TextAt(object, {"metadata", "resourceVersion"});
    sink_->Reached(version_);
  }

  // --- What comes after.

  void Ended(absl::Status why) {
    Hangup();
    if (why.ok() && listed_) return Watch();
    if (asked_ == Asked::kStreamedList && !listed_ && CannotStream(why)) {
      streams_ = false;
      return Resume();
    }
    if (absl::IsOutOfRange(why)) listed_ = false;
    if (absl::IsUnauthenticated(why)) ports_.client->TokenRefused();
    Pause(why);
  }

  // An older server, or one whose etcd is.
  bool CannotStream(const absl::Status& why) const {
    return absl::IsInvalidArgument(why) || !verdict_.ok();
  }

  void Pause(const absl::Status& why) {
    const tikv::Duration wait =
        std::max(backoff_.Next(ports_.clock->Now()), RetryAfter(why).value_or(tikv::Duration(0)));
    LOG_WARN(ports_.log, "watch interrupted", {"kind", selection_.resource->kind}, {"why", why},
             {"again_in", wait});
    sink_->Failing(why);
    failing_ = true;
    pause_ = ports_.strand->PostAfter(wait, [this] { Resume(); });
  }

  const Ports ports_;
  const Selection selection_;
  ObjectSink* const sink_;
  Backoff backoff_;

  std::string version_;  // The last one seen.
  bool listed_ = false;  // It can be watched from.
  bool streams_ = true;  // The server can send lists as streams.
  bool failing_ = false;
  tikv::TimerId pause_ = tikv::TimerId::kNone;

  // The request under way.
  Asked asked_ = Asked::kStreamedList;
  tikv::MonotonicTime asked_at_, heard_at_;
  std::shared_ptr<StrandReceiver> receiver_;
  std::unique_ptr<tikv::http::ResponseStream> stream_;
  tikv::TimerId silence_ = tikv::TimerId::kNone;
  tikv::http::Response answer_;  // But for events.
  Lines lines_;
  int events_ = 0;
  absl::Status verdict_;  // Of an ERROR event.
};

Reflector::Reflector(const Ports& ports, Selection selection, ObjectSink* sink)
    : impl_(std::make_unique<Impl>(ports, std::move(selection), sink)) {}

Reflector::~Reflector() = default;

void Reflector::Start() { impl_->Resume(); }

}  // namespace tikv_operator::kube
