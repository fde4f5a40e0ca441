// Requests to the routes of PD's client port: REST API, probes, metrics, etcd's JSON gateway.  The
// input is text: method and target on the first line, the body behind it, a line "---" before the
// next request.  Each is answered, what calls itself JSON is JSON, and the member goes on to lead.
#include <algorithm>
#include <nlohmann/json.hpp>

#include "e2e/fuzz/pd_world.h"
#include "e2e/fuzz/target.h"
#include "lib/base/check.h"

namespace tikv::fuzz {
namespace {

constexpr size_t kMaxRequests = 8;
constexpr std::string_view kBetween = "\n---\n";

// The part before `end`, which is taken off `text`; all of it when `end` does not occur.
std::string_view TakeUntil(std::string_view end, std::string_view* text) {
  const size_t at = std::min(text->find(end), text->size());
  const std::string_view part = text->substr(0, at);
  text->remove_prefix(std::min(text->size(), at + end.size()));
  return part;
}

http::Request ParseRequest(std::string_view text) {
  std::string_view line = TakeUntil("\n", &text);
  http::Request request;
  request.method = TakeUntil(" ", &line);
  request.target = line.empty() ? "/" : std::string(line);
  request.body = text;
  request.peer = "127.0.0.1:1";
  return request;
}

void CheckAnswer(const http::Request& request, const http::Response& answer) {
  CHECK(answer.status >= 200 && answer.status <= 599) << request.target << ": " << answer.status;
  const auto type = http::FindHeader(answer.headers, "Content-Type");
  if (!type || !type->starts_with("application/json") || answer.body.empty()) return;
  CHECK(nlohmann::json::accept(answer.body)) << request.target << ": " << answer.body;
}

}  // namespace

void RunInput(std::string_view bytes) {
  PdWorld pd;
  pd.Bootstrap();
  for (size_t n = 0; n < kMaxRequests && !bytes.empty(); ++n) {
    const http::Request request = ParseRequest(TakeUntil(kBetween, &bytes));
    CheckAnswer(request, pd.Http(request));
  }
  const http::Request last = ParseRequest("GET /pd/api/v1/leader");
  const http::Response answer = pd.Http(last);
  CHECK_EQ(answer.status, 200) << answer.body;
  CheckAnswer(last, answer);
}

std::vector<std::string> Seeds() {
  std::vector<std::string> out;
  for (const char* path : {"stores?state=0&state=1",
                           "store/1",
                           "stores/limit",
                           "stores/progress?action=removing",
                           "regions?limit=3",
                           "region/id/2",
                           "region/key/a",
                           "regions/key?key=a&end_key=b&limit=4",
                           "regions/store/1",
                           "regions/sibling/2",
                           "regions/writeflow?limit=2",
                           "regions/check/miss-peer",
                           "regions/check/hist-size?bound=10",
                           "regions/range-holes",
                           "regions/replicated?startKey=&endKey=",
                           "config",
                           "config/schedule",
                           "config/replicate",
                           "config/rules",
                           "config/rules/region/2/detail",
                           "config/rule/pd/default",
                           "config/placement-status?limit=1",
                           "schedulers?status=paused",
                           "scheduler-config/balance-leader-scheduler/list",
                           "operators?kind=leader",
                           "operators/2",
                           "checker/replica",
                           "members",
                           "health",
                           "leader",
                           "cluster/status",
                           "hotspot/regions/write",
                           "hotspot/stores",
                           "stats/region?start_key=&end_key=",
                           "min-resolved-ts?scope=1,2",
                           "gc/safepoint",
                           "labels/stores?name=zone&value=a",
                           "version",
                           "admin/unsafe/remove-failed-stores/show"}) {
    out.push_back(std::string("GET /pd/api/v1/") + path);
  }
  for (const char* path : {"/metrics", "/pd/api/v2/ready", "/pd/api/v2/keyspaces?limit=1",
                           "/health", "/version", "/pd/ping"}) {
    out.push_back(std::string("GET ") + path);
  }
  for (const char* request :
       {"POST /pd/api/v1/config\n{\"schedule.leader-schedule-limit\":8,\"log.level\":\"warn\"}",
        "POST /pd/api/v1/config?ttlSecond=5\n{\"schedule.max-snapshot-count\":3}",
        "POST /pd/api/v1/config/replicate\n{\"max-replicas\":5,\"location-labels\":\"zone,host\"}",
        "POST /pd/api/v1/store/1/label\n{\"zone\":\"a\"}",
        "POST /pd/api/v1/store/1/weight\n{\"leader\":2,\"region\":0.5}",
        "POST /pd/api/v1/store/1/limit\n{\"type\":\"add-peer\",\"rate\":15}",
        "POST /pd/api/v1/store/1/state?state=Offline\n",
        "DELETE /pd/api/v1/store/1?force=true",
        "POST /pd/api/v1/schedulers\n{\"name\":\"evict-leader-scheduler\",\"store_id\":1}",
        "POST /pd/api/v1/schedulers/balance-leader-scheduler\n{\"delay\":30}",
        "POST "
        "/pd/api/v1/"
        "operators\n{\"name\":\"split-region\",\"region_id\":2,\"policy\":\"approximate\"}",
        "POST "
        "/pd/api/v1/operators\n{\"name\":\"transfer-leader\",\"region_id\":2,\"to_store_id\":1}",
        "POST /pd/api/v1/regions/scatter\n{\"regions_id\":[2]}",
        "POST /pd/api/v1/regions/split\n{\"split_keys\":[\"61\"]}",
        "POST /pd/api/v1/regions/accelerate-schedule\n{\"start_key\":\"\",\"end_key\":\"61\"}",
        "POST /pd/api/v1/admin/reset-ts\n{\"tso\":\"1\",\"force-use-larger\":true}",
        "POST /pd/api/v1/leader/resign",
        "POST /pd/api/v1/members/name/pd\n{\"leader-priority\":3}",
        "POST /v3/kv/range\n{\"key\":\"YQ==\",\"range_end\":\"Yg==\"}",
        "POST /v3/kv/put\n{\"key\":\"YQ==\",\"value\":\"MQ==\"}"}) {
    out.emplace_back(request);
  }
  out.push_back(out[0] + std::string(kBetween) + out[45] + std::string(kBetween) + out[15]);
  return out;
}

}  // namespace tikv::fuzz
