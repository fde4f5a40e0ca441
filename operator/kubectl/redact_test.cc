#include "operator/kubectl/redact.h"

#include <gmock/gmock.h>

#include "lib/log/format.h"

namespace tikv_operator::kubectl {
namespace {

using testing::HasSubstr;

// Whatever is private here is "eve", as text or in hex.
auto IsClean() { return testing::Not(testing::ContainsRegex("eve([^lnr]|$)|657665")); }

constexpr const char* kPrivateMessages[] = {
    "key 657665 is not in region 2, key range [657665, 65766566)",
    "key  is not in region 2, key range [, 657665)",
    "DefaultNotFound: key 657665 has no value for start_ts 7",
    "cmd: get, storage: V2, key: 657665",
    "the key  lacks the prefix 657665",
    "sst keys must ascend: 657665 after 657665",
    R"(stale: id:2 start_key:"" end_key:"657665" version:3)",
    R"(locked { primary_lock: "eve" lock_version: 5 key: "eve" })",
    "build rule list failed, no voter for range {657665, }",
    R"(region 2 holds raw keys in column family default, such as "eve": delete them)",
    R"(the source has raw keys such as "a" eve "b" in column family lock)",
    R"(warning: the range ["a", "eve)",
    R"(  "warning": "the range [\"eve\", \"\") may lack writes")",
    R"(  "inexact_ranges": [{"end":"657665","start":""}],)",
    R"(the restore of the keys from "eve" before "z" is unfinished)",
    "[eve] key \"eve  (end)  writes that did not reach store 1",
    "(start)  eve  all data: no replica is left",
    "such as ‹eve›",
    "Corruption: out of order: '7A657665' seq:4",
    "recovery.cc:166: CHECK failed: (from)<=(start) (a\neve vs b)",
    "container mesh exited with code 1 (Error): eve | eve",
    "s3://bucket/a?access-key=eve&secret-access-key=a&eve failed",
    "s3://bucket?endpoint=http://eve:eve@minio&x=eve",
    "https://eve:a/eve@eve@minio:9000/a",
    "https://eve:a?eve@minio",
    "\xff AWS_SECRET_ACCESS_KEY=\xff eve",
    R"(Configure basic-pd with {"password":"eve"})",
    "Authorization: Basic eve",
    "-----BEGIN PRIVATE KEY----- eve",
    R"(spec.containers[0].env[0]: Invalid value: "eve")"};

TEST(RedactTest, MessagesAreCleanWhereverTheyAppear) {
  for (const std::string message : kPrivateMessages) {
    EXPECT_THAT(RedactText(message), IsClean());
    EXPECT_THAT(RedactLog(message + "\n"), IsClean());
    EXPECT_THAT(RedactJson({{"message", message}})["message"].get<std::string>(), IsClean());
    for (const tikv::log::Style style : {tikv::log::Style{.json = false}, {.json = true}}) {
      std::string line = FormatHead({}, 0, tikv::log::Level::kWarn, {"a.cc", 1}, message, style);
      for (const auto& field :
           {tikv::log::Field{"error", message}, {"key", "657665..."}, {"region_id", 4242}})
        AppendField(field, &line, style);
      FinishLine(&line, style);
      const std::string redacted = RedactLog(line + "\n");
      EXPECT_THAT(redacted, testing::AllOf(IsClean(), HasSubstr("4242"), HasSubstr("a.cc:1")));
      EXPECT_EQ(api::Json::accept(redacted), style.json) << redacted;
    }
  }
  EXPECT_EQ(RedactLog("FROM  TO  LOSS\neve  (end)  writes th"), "FROM  TO  LOSS\n");
}

TEST(RedactTest, KeepsWhatADiagnosisNeeds) {
  for (const std::string line :
       {R"([INFO] [peer.cc:12] ["became leader"] [region_id=22] [ts=464646464646464646])",
        R"([WARN] ["reconciliation failed"] [key=default/basic])",
        R"(MountVolume.SetUp failed for volume "master-key" : secret "key" not found)",
        R"(pods is forbidden: User "me" cannot list resource "pods" in API group "")",
        "container preflight exited with code 1 (Error): unknown key raftstore.x",
        "no PD member answers; https://basic-pd.default.svc:2379: refused"}) {
    EXPECT_EQ(RedactLog(line + "\n"), line + "\n");
  }
}

TEST(RedactTest, ObjectsAndTheirCopiesAreClean) {
  api::Json object = api::Json::parse(R"({
    "metadata": {"managedFields": ["eve"], "annotations": {"tikv.org/helm-values": "eve",
      "kubectl.kubernetes.io/last-applied-configuration": "eve", "tikv.org/id": "kept-1"}},
    "data": {"config.toml": "# eve\ninitial-cluster-token = '''\neve'''\na.b = 'kept-2'", "x": "eve"},
    "involvedObject": {"fieldPath": "spec.containers{mesh}"}, "message": "probe failed: eve",
    "regions": [{"start_key": "", "end_key": "657665", "buckets": ["657665"]}],
    "spec": {
      "config": "not TOML eve",
      "backup": {"url": "s3://kept-3?session-token=eve"},
      "placement": {"ranges": [{"startKey": "657665", "endKey": "657665"}]},
      "tolerations": [{"key": "kept-4"}],
      "volumes": [{"secret": {"secretName": "kept-5"}}, {"csi": {"volumeAttributes": {"a": "eve"}}}],
      "containers": [
        {"name": "tikv", "args": ["--addr=kept-6"], "env": [{"name": "kept-7", "value": "eve"}]},
        {"name": "mesh", "args": ["eve"], "command": ["eve"],
         "probe": {"httpGet": {"path": "/?a=eve", "httpHeaders": [{"value": "eve"}]}}}]},
    "status": {"lastState": {"terminated": {"message": "eve", "reason": "kept-8"}}}})");
  object["status"]["rollout"] = {{"accepted", object["spec"].dump()}, {"previous", "{eve"}};
  object["deep"] = "{\"a\":" + std::string(100'000, '[') + std::string(100'000, ']') + "}";
  const std::string text = RedactJson(object).dump();
  EXPECT_THAT(text, IsClean());
  EXPECT_THAT(text, HasSubstr(R"("start_key":"")"));
  for (int i = 1; i <= 8; ++i) EXPECT_THAT(text, HasSubstr("kept-" + std::to_string(i)));
}

}  // namespace
}  // namespace tikv_operator::kubectl
