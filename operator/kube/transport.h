// The HTTP client for an API server.
#pragma once

#include <absl/status/statusor.h>

#include <memory>

#include "lib/env/clock.h"
#include "lib/http/rest_client.h"
#include "operator/kube/config.h"

namespace tikv_operator::kube {

// A thread-safe client that adds the impersonation headers and the credential plugin's token or
// certificate to every request; other tokens are added by kube::Client. The plugin runs here for
// the first time, and again within a request once its credential has expired or been answered
// with 401. `clock` must outlive the result.
absl::StatusOr<std::unique_ptr<tikv::http::RestClient>> NewTransport(Config config,
                                                                     tikv::Clock* clock);

}  // namespace tikv_operator::kube
