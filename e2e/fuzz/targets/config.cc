// Configuration of both servers: any TOML file, any change over HTTP.  What loads prints as text
// that loads the same; a change is taken whole or not at all, and what is written back into the
// file reads as the new configuration.
#include "lib/config/config.h"

#include "e2e/fuzz/input.h"
#include "e2e/fuzz/target.h"
#include "lib/base/check.h"
#include "lib/base/status.h"
#include "pd/node/config.h"
#include "server/config/config.h"

namespace tikv::fuzz {
namespace {

template <class C>
void CheckPrints(const C& c) {
  const std::string text = config::ToToml(c);
  C again;
  const auto warnings = config::LoadToml(text, "printed", true, &again);
  CHECK_OK(warnings);
  CHECK_EQ(config::ToToml(again), text);
  CHECK(!config::ToJson(c).empty());
}

template <class C>
void LoadAndChange(std::string_view toml, std::string_view json, bool online) {
  C c;
  if (!config::LoadToml(toml, "f.toml", false, &c).ok()) return;
  CheckPrints(c);
  if (!c.Validate().ok()) return;
  const std::string before = config::ToToml(c);
  if (!config::ChangeByJson(json, online, &c).ok()) {
    CHECK_EQ(config::ToToml(c), before);
    return;
  }
  CheckPrints(c);
  CHECK_OK(c.Validate());
  const auto edited = config::PutIntoToml(toml, json, c);
  if (!edited.ok()) return;
  C reloaded;
  CHECK_OK(config::LoadToml(*edited, "edited.toml", false, &reloaded));
  CHECK_EQ(config::ToToml(reloaded), config::ToToml(c));
}

void Members(std::string_view text) {
  pd::SplitCommas(text);
  pd::HostPort(text);
  const auto members = pd::ParseInitialCluster(text);
  if (!members.ok()) return;
  for (const auto& m : *members) CHECK(!m.peer_urls.empty());
}

}  // namespace

void RunInput(std::string_view bytes) {
  Input in(bytes);
  const size_t what = in.Below(5);
  if (what == 4) return Members(in.Rest());
  // The change stands behind a NUL.
  const std::string_view text = in.Rest();
  const std::string_view toml = text.substr(0, text.find('\0'));
  const std::string_view json = toml.size() < text.size() ? text.substr(toml.size() + 1) : "{}";
  if (what < 2) return LoadAndChange<server::NodeConfig>(toml, json, what == 0);
  LoadAndChange<pd::NodeConfig>(toml, json, what == 2);
}

std::vector<std::string> Seeds() {
  using namespace std::string_literals;
  const std::string store = R"(# a store
memory-usage-limit = "1GiB"
log.level = "warn"
[server]
addr = "127.0.0.1:20160"
labels = { zone = "a", host = 'h' }
grpc-keepalive-time = "10s"
[storage]
reserve-space = "0"
[pd]
endpoints = ["a:1", "b:2"]
[rocksdb.defaultcf]
block-size = "16KB"
[gc]
ratio-threshold = 1.5
)";
  const std::string placement = R"(name = "pd1"
client-urls = "http://127.0.0.1:2379"
lease = 3
tick-interval = "100ms"
[log.file]
max-size = 100
[security]
cert-allowed-cn = ["a"]
)";
  const std::string nul(1, '\0');
  return {nul + store + nul + R"({"raftstore.raft-log-gc-threshold": 77, "log":{"level":"debug"}})",
          "\1" + store + nul + R"({"server.addr":"x:1","gc.ratio-threshold":2.25})",
          "\2" + placement + nul + R"({"log.level":"debug"})",
          "\3" + placement + nul + R"({"lease":4,"log":{"file":{"max-days":"7"}}})",
          "\1" + config::ToToml(server::NodeConfig()),
          "\3" + config::ToToml(pd::NodeConfig()),
          "\1[[a]]\nb.c = 1979-05-27T07:32:00Z\nd = [1, [2.5, \"\\u00e9\"]]\ne = '''x\ny'''\n",
          "\4pd1=http://a:1,pd1=http://b:1,pd2=https://c:2"};
}

}  // namespace tikv::fuzz
