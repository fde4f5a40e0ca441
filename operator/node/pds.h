// PDs and stores over HTTP.
#pragma once

#include <memory>
#include <utility>

#include "lib/env/clock.h"
#include "lib/http/client.h"
#include "operator/node/clusters.h"
#include "operator/pdapi/client.h"

namespace tikv_operator::node {

// Thread-safe.
class HttpPds final : public PdPort {
 public:
  // `clock` must outlive it.
  explicit HttpPds(tikv::Clock* clock) : clock_(clock), scheme_("http://") {}
  HttpPds(tikv::Clock* clock, const Credentials& who)
      : clock_(clock),
        scheme_("https://"),
        http_({.ca = who.ca, .cert = who.cert, .key = who.key}) {}

  absl::StatusOr<pdapi::Picture> Look(const std::string& address, pdapi::Extras extras) override {
    const absl::Time now = absl::FromUnixNanos(clock_->Wall().nanos);
    return pdapi::Look(&http_, scheme_ + address, now, extras);
  }
  absl::Status Do(const std::string& address, const pdapi::Call& call) override {
    return pdapi::Do(&http_, scheme_ + address, call);
  }
  absl::StatusOr<pdapi::ConfigRefusal> Post(const std::string& url,
                                            const std::string& body) override {
    return pdapi::Post(&http_, url, body);
  }
  absl::Status Probe(const std::string& address, bool connect) override {
    return pdapi::Probe(&http_, address, connect);
  }

 private:
  tikv::Clock* const clock_;
  const std::string scheme_;
  tikv::http::Client http_;
};

}  // namespace tikv_operator::node
