#include "pd/dashboard/register.h"

#include <deque>

#include "lib/base/bytes.h"
#include "lib/base/mutex.h"
#include "lib/env/executor.h"
#include "pd/dashboard/assets.h"
#include "pd/dashboard/overview.h"

namespace tikv::pd::dashboard {
namespace {

// Trusted Types without a policy make the browser refuse to parse any string as HTML.
constexpr char kContentSecurityPolicy[] =
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; "
    "base-uri 'none'; form-action 'none'; frame-ancestors 'none'; "
    "require-trusted-types-for 'script'; trusted-types 'none'";

const char* ContentType(std::string_view name) {
  if (name.ends_with(".js")) return "text/javascript; charset=utf-8";
  if (name.ends_with(".css")) return "text/css; charset=utf-8";
  return name.ends_with(".svg") ? "image/svg+xml" : "text/html; charset=utf-8";
}

http::Response AssetResponse(std::string_view name) {
  const std::string_view content = FindAsset(name);
  if (content.empty()) return http::Response::Text(404, "404 page not found\n");
  return {200,
          {{"Content-Type", ContentType(name)},
           {"Content-Security-Policy", kContentSecurityPolicy},
           {"X-Content-Type-Options", "nosniff"},
           {"Referrer-Policy", "no-referrer"},
           {"Cache-Control", "no-cache"}},
          std::string(content)};
}

// The page's links are relative, so that it works below a proxy's prefix.  They need the slash.
void ServeIndex(http::Request request, http::Responder responder) {
  responder.Send(request.path.ends_with('/')
                     ? AssetResponse("index.html")
                     : http::Response{302, {{"Location", "dashboard/"}}, ""});
}

void SendJson(const CallPtr& call, Json json) {
  call->Raw(200, "application/json; charset=UTF-8", Dump(std::move(json), false));
}

// Builds maps one at a time, so that any number of viewers takes one thread of PD's pool.
// Thread-safe.
class KeyMapQueue {
 public:
  explicit KeyMapQueue(Cluster* cluster) : cluster_(cluster) {}

  // False if too many are waiting.
  bool Add(KeyRange range, CallPtr call) {
    MutexLock lock(&mu_);
    if (jobs_.size() >= kMaxJobs) return false;
    jobs_.push_back({std::move(range), std::move(call)});
    if (jobs_.size() == 1) StartFront();
    return true;
  }

 private:
  static constexpr size_t kMaxJobs = 32;
  struct Job {
    KeyRange range;
    CallPtr call;
  };

  void StartFront() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
    cluster_->host().pool->Post([this, job = std::move(jobs_.front())] {
      SendJson(job.call, KeyMapJson(*cluster_, job.range));
      MutexLock lock(&mu_);
      jobs_.pop_front();
      if (!jobs_.empty()) StartFront();
    });
  }

  Cluster* const cluster_;
  Mutex mu_;
  std::deque<Job> jobs_ ABSL_GUARDED_BY(mu_);  // The first holds the place of the one that runs.
};

void GetKeyMap(KeyMapQueue* maps, const CallPtr& call) {
  const std::optional<std::string> start = Unhex(call->Query("start"));
  const std::optional<std::string> end = Unhex(call->Query("end"));
  if (!start || !end) return call->Message("start and end must be keys in hex", 400);
  if (!end->empty() && *end <= *start) return call->Message("start must be below end", 400);
  if (!maps->Add({*start, *end}, call)) call->Message("too many requests for the map", 429);
}

}  // namespace

std::unique_ptr<Api> RegisterRoutes(HttpContext context, http::Router* router) {
  context.registry = nullptr;  // The REST API has registered the metrics of HTTP requests.
  router->Handle("GET", "/dashboard", ServeIndex);
  router->Handle("GET", "/dashboard/{file}", [](http::Request request, http::Responder responder) {
    responder.Send(AssetResponse(request.Param("file")));
  });
  auto routes = std::make_unique<Api>(context, router);
  routes->Route("GET", "/dashboard/api/overview", Served::kLeader,
                [](Api& api, const CallPtr& call) { SendJson(call, OverviewJson(api.cluster())); });
  const auto maps = std::make_shared<KeyMapQueue>(context.cluster);
  routes->Route("GET", "/dashboard/api/keys", Served::kLeader,
                [maps](Api&, const CallPtr& call) { GetKeyMap(maps.get(), call); });
  return routes;
}

}  // namespace tikv::pd::dashboard
