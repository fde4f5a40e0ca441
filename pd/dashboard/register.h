// PD's status page.
#pragma once

#include <memory>

#include "pd/service/http/api.h"

namespace tikv::pd::dashboard {

// Registers the read-only routes below /dashboard, before the server starts.  The result must
// outlive the router's use, and the router the tasks of the host's pool.
std::unique_ptr<Api> RegisterRoutes(HttpContext context, http::Router* router);

}  // namespace tikv::pd::dashboard
