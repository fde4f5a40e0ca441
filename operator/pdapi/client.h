// PD's admin API over HTTP, as the operator uses it.
#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>
#include <absl/time/time.h>

#include <string>

#include "lib/http/client.h"
#include "operator/pdapi/picture.h"
#include "operator/pdapi/refusal.h"

namespace tikv_operator::pdapi {

// All calls block: for a few milliseconds, and for some seconds when nobody answers.  `pd` is a URL
// such as "http://basic-pd.default.svc:2379".

// All that PD says; `now` is when it was asked.  Unavailable while it has no leader.
absl::StatusOr<Picture> Look(tikv::http::Client* http, const std::string& pd, absl::Time now,
                             Extras extras = {});

// FailedPrecondition, with PD's words, when it refuses.
absl::Status Do(tikv::http::Client* http, const std::string& pd, const Call& call);

// Posts JSON to a program of the cluster.
absl::StatusOr<ConfigRefusal> Post(tikv::http::Client* http, const std::string& url,
                                   const std::string& body);

// Whether the host in "host:port" resolves and, with `connect`, whether something listens there.
absl::Status Probe(tikv::http::Client* http, const std::string& address, bool connect);

}  // namespace tikv_operator::pdapi
