#include "pd/node/reference.h"

#include <absl/strings/str_replace.h>

#include <nlohmann/json.hpp>

#include "lib/base/status.h"
#include "lib/config/config.h"
#include "pd/core/config.h"
#include "pd/core/config_keys.h"
#include "pd/node/config.h"
#include "pd/schedule/scheduler_keys.h"

namespace tikv::pd {
namespace {

constexpr char kIntroduction[] = R"(# Configuration of pd-server

This page is the output of `pd-server --config-info markdown`. [Configuration](../operate/configuration.md) has the general rules, and [Limits](limits.md) lists the fixed bounds.

`pd-server --config FILE` reads TOML with upstream PD's keys; flags (`pd-server --help`) override the file. Each key is either supported, refused, or accepted without effect and named in a warning at startup. An unknown key also causes a warning, and fails `--config-check`.

`schedule`, `replication`, `pd-server`, `gc`, `label-property` and `replication-mode` are cluster-wide. The file gives their initial values, which PD stores when the first store registers. From then on, change them online; the leader warns about each value in its file that differs from the stored one.

```sh
curl -X POST http://127.0.0.1:2379/pd/api/v1/config -d '{"replication.max-replicas": 5}'
```

If an online change has no effect, the response and the log say so; if the request only repeats the current settings, the warning may appear only in the log.

With API V2, PD splits regions at the boundaries of `DEFAULT`, of the keyspaces in `keyspace.pre-alloc` and of those created with `POST /pd/api/v2/keyspaces`. A keyspace can have [its own GC safe points](../operate/deleting-data.md#keyspaces).

SIGTERM and SIGINT stop a member after it has transferred leadership. A member ignores SIGHUP, SIGUSR1 and SIGUSR2, and raises its soft open file limit to the hard limit.
)";

constexpr char kSchedulersIntroduction[] = R"(
## Scheduler settings

These are not in the file. Read and change them at `/pd/api/v1/scheduler-config/SCHEDULER/config`.
)";

std::vector<config::KeyInfo> AllKeys() {
  std::vector<config::KeyInfo> keys = config::ListKeys(NodeConfig(), config::DurationStyle::kGo);
  ListJsonKeys(ConfigKeys(), "", Config::Defaults(), &keys);
  // The document does not show these.
  keys.push_back({"label-property.reject-leader", true, "[]"});
  keys.push_back({"schedule.schedulers", false, "[]"});
  for (const std::string& key :
       config::ExpandBraces(ConfigKeys().Find("schedule.disable-make-up-replica")->keys)) {
    keys.push_back({key, true, "false"});
  }
  for (config::KeyInfo& info : keys) {
    if (info.key == "log.level") info.online = true;
    if (info.key == "schedule.schedulers-v2") {
      info = {info.key, false, "balance-region, balance-leader, hot-region, evict-slow-store"};
    }
  }
  return keys;
}

}  // namespace

absl::StatusOr<std::string> ConfigReference() {
  ASSIGN_OR_RETURN(const std::string file, ConfigKeys().Reference(AllKeys()));
  ASSIGN_OR_RETURN(const std::string schedulers, SchedulerKeys().Reference(SchedulerDefaults()));
  return kIntroduction + file + kSchedulersIntroduction +
         absl::StrReplaceAll(schedulers, {{"\n## ", "\n### "}});
}

}  // namespace tikv::pd
