#include "pd/service/guard/confinement.h"

#include <google/protobuf/descriptor.h>
#include <google/protobuf/text_format.h>
#include <gtest/gtest.h>

#include <memory>

#include "lib/access/rules.h"
#include "lib/base/check.h"

namespace tikv::pd::guard {
namespace {

using google::protobuf::TextFormat;

protocol::Rights RightsOf(const std::string& text) {
  protocol::Grant grant;
  CHECK(TextFormat::ParseFromString(text, &grant));
  return protocol::Rights(grant);
}

// Lease and region 1 are the tenant's, 2 another's, and lease 3 nobody's.  Of the tenant's
// keyspaces, only 1 has its own GC.
class ConfinementTest : public testing::Test {
 protected:
  // The initials of those who may send it: tenant, monitor, stranger.
  std::string Who(const std::string& path, const std::string& text) const {
    const OwnerMethod* method = FindOwnerMethod(path);
    CHECK(method != nullptr) << path;
    const std::unique_ptr<google::protobuf::Message> request(method->prototype->New());
    CHECK(TextFormat::ParseFromString(text, request.get())) << text;
    const Needs needs = method->needs_of(*request);
    std::string who;
    if (Objection(&tenant_, needs, facts_).empty()) who += 't';
    if (Objection(&monitor_, needs, facts_).empty()) who += 'm';
    if (Objection(nullptr, needs, facts_).empty()) who += 's';
    return who;
  }
  void Expect(const std::string& path,
              std::initializer_list<std::pair<const char*, const char*>> cases) const {
    for (const auto& [who, text] : cases) EXPECT_EQ(Who(path, text), who) << path << " " << text;
  }

  const protocol::Rights tenant_ =
      RightsOf("name: 'a' raw_prefixes: 'a' keyspaces: [1, 2] etcd_prefixes: ['a/', '/p']");
  const protocol::Rights monitor_ = RightsOf("name: 'm' role: MONITOR");
  const Facts facts_{[](int64_t id) -> std::optional<std::string> {
                       if (id < 1 || id > 3) return std::nullopt;
                       return id == 1 ? "a" : id == 2 ? "b" : "";
                     },
                     [](uint64_t id) -> std::optional<Facts::Bounds> {
                       if (id > 2) return std::nullopt;
                       return Facts::Bounds("a", id == 1 ? "b" : "");
                     },
                     [](uint32_t id) { return id != 2; }};
};

TEST_F(ConfinementTest, ARangeMustEndInsideThePrefix) {
  for (const char* path : {"/etcdserverpb.KV/Range", "/etcdserverpb.KV/DeleteRange",
                           "/meta_storagepb.MetaStorage/Watch"}) {
    Expect(path, {{"t", "key: 'a/x'"},
                  {"t", "key: 'a/' range_end: 'a0'"},
                  {"", "key: 'a/' range_end: 'a00'"},
                  {"", R"(key: 'a/' range_end: '\0')"},
                  {"", "key: 'a' range_end: 'a0'"},
                  {"", ""},
                  {"t", "key: '/keyspaces/tidb/1/x'"},
                  {"", "key: '/keyspaces/tidb/10/x'"}});
  }
}

TEST_F(ConfinementTest, AReadOnlyGrantChangesNothing) {
  protocol::Grant grant = tenant_.grant();
  grant.set_read_only(true);
  const protocol::Rights reader(grant);
  const meta::KeySelector key = meta::KeySelector::Single("a/x");
  for (const Needs& needs :
       {Needs{.reads = {key}}, Needs{.groups = {1}}, Needs{.regions = {1}, .only_shows = true}}) {
    EXPECT_EQ(Objection(&reader, needs, facts_), "");
  }
  for (const Needs& needs :
       {Needs{.writes = {key}}, Needs{.leases = {1}}, Needs{.safe_points = {1}},
        Needs{.groups = {1}, .changes_groups = true}, Needs{.regions = {1}},
        Needs{.new_lease = true}}) {
    EXPECT_EQ(Objection(&tenant_, needs, facts_), "");
    EXPECT_EQ(Objection(&reader, needs, facts_), "the grant is read-only");
  }
}

TEST_F(ConfinementTest, NoPrefixCoversReservedKeys) {
  Expect("/etcdserverpb.KV/Range",
         {{"t", "key: '/px'"}, {"", "key: '/pd/1/config'"}, {"", "key: '/p' range_end: '/q'"}});
}

TEST_F(ConfinementTest, SharedKeysAreOnlyRead) {
  for (const char* key :
       {"key: '/tidb/store/gcworker/saved_safe_point'",
        "key: '/keyspaces/tidb/7/tidb/store/gcworker/saved_safe_point'",
        "key: '/ms/1/resource-manager/primary'", "key: '/client/url-mapping/x'"}) {
    Expect("/etcdserverpb.KV/Range", {{"tms", key}});
    Expect("/etcdserverpb.KV/Put", {{"", key}});
  }
  Expect("/etcdserverpb.KV/Range", {{"tm", "key: 'resource_group/controller'"},
                                    {"", "key: 'health' range_end: 'z'"},
                                    {"", "key: '/global/config/tikv-backup/restore'"}});
}

TEST_F(ConfinementTest, EveryPartOfATransactionCounts) {
  Expect("/etcdserverpb.KV/Txn",
         {{"t", "compare {key: 'a/x'} success {request_put {key: 'a/x' lease: 1}}"},
          {"", "compare {key: 'b/x'}"},
          {"", "compare {key: 'a/x' range_end: 'c'}"},
          {"", "failure {request_range {key: 'b/x'}}"},
          {"", "failure {request_txn {compare {key: 'b/x'}}}"},
          {"", "success {request_txn {failure {request_delete_range {key: 'b/x'}}}}"},
          {"", "success {request_txn {success {request_put {key: 'a/x' lease: 2}}}}"}});
}

TEST_F(ConfinementTest, ATransactionCannotMultiplyItsAnswer) {
  for (const auto& [end, most] : {std::pair("", 256), std::pair("a0", 4)}) {
    const std::string read =
        "success {request_txn {success {request_range {key: 'a/' range_end: '" + std::string(end) +
        "'}}}} ";
    std::string txn;
    for (int i = 0; i < most; ++i) txn += read;
    EXPECT_EQ(Who("/etcdserverpb.KV/Txn", txn), "t");
    EXPECT_EQ(Who("/etcdserverpb.KV/Txn", txn + read), "");
  }
}

TEST_F(ConfinementTest, RangeChangesAreReadOnlyWhereTheAnswerIsTrimmed) {
  const std::string log =
      "key: '/global/config/tikv-backup/changes/' range_end: '/global/config/tikv-backup/changes0'";
  const std::string read = "success {request_range {" + log + "}}";
  const std::string txn = "/etcdserverpb.KV/Txn";
  EXPECT_EQ(Who(txn, read), "tm");
  EXPECT_EQ(Who(txn, "success {request_txn {" + read + "}}"), "");
  EXPECT_EQ(Who(txn, "success {request_range {sort_target: VALUE " + log + "}}"), "");
  EXPECT_EQ(Who(txn, "compare {" + log + "}"), "");
  EXPECT_EQ(Who("/etcdserverpb.KV/Range", log), "");
}

TEST_F(ConfinementTest, LeasesHaveOwners) {
  Expect("/etcdserverpb.Lease/LeaseGrant", {{"t", "TTL: 5"}, {"", "ID: 9"}});
  Expect("/etcdserverpb.Lease/LeaseRevoke",
         {{"t", "ID: 1"}, {"", "ID: 2"}, {"", "ID: 3"}, {"tm", "ID: 9"}});
  Expect("/v3lockpb.Lock/Lock",
         {{"t", "name: 'a' lease: 1"}, {"", "name: 'a' lease: 2"}, {"", "name: 'b' lease: 1"}});
  Expect("/v3electionpb.Election/Proclaim", {{"", "leader {name: 'a' key: 'b/1' lease: 1}"}});
}

TEST_F(ConfinementTest, GlobalConfigurationShowsOnlyTheControllersSettings) {
  Expect("/pdpb.PD/LoadGlobalConfig",
         {{"tm", "config_path: 'resource_group/controller'"}, {"", ""}});
}

TEST_F(ConfinementTest, NobodyTouchesASharedSafePoint) {
  Expect("/pdpb.PD/UpdateGCSafePointV2",
         {{"t", "keyspace_id: 1"}, {"", "keyspace_id: 2"}, {"", "keyspace_id: 3"}});
  Expect("/pdpb.PD/SetGlobalGCBarrier", {{"", ""}});
  Expect("/etcdserverpb.KV/Put", {{"t", "key: '/keyspaces/tidb/1/tidb/ddl/global_schema_version'"},
                                  {"", "key: '/keyspaces/tidb/2/tidb/ddl/global_schema_version'"},
                                  {"t", "key: '/keyspaces/tidb/2/x'"}});
}

TEST_F(ConfinementTest, RegionsMustLieInTheGrant) {
  Expect("/pdpb.PD/ScatterRegion", {{"t", "region_id: 1"},
                                    {"", "region_id: 1 regions_id: [1, 2]"},
                                    {"t", "region_id: 9"},
                                    {"", "region_id: 9 retry_limit: 5"},
                                    {"", "region_id: 1 skip_store_limit: true"}});
  Expect("/pdpb.PD/GetOperator", {{"tm", "region_id: 1"}, {"m", "region_id: 2"}});
}

TEST_F(ConfinementTest, ResourceGroupsBelongToKeyspaces) {
  const std::string service = "/resource_manager.ResourceManager/";
  Expect(service + "ListResourceGroups", {{"tm", "keyspace_id {value: 1}"}, {"m", ""}});
  Expect(service + "AddResourceGroup", {{"t", "group {keyspace_id {value: 2}}"}, {"", ""}});
  Expect(service + "AcquireTokenBuckets", {{"tms", ""},
                                           {"t", "requests {keyspace_id {value: 1}}"},
                                           {"", "requests {keyspace_id {value: 1}} requests {}"}});
  const char* unslashed =
      "key: 'resource_group/keyspace/settings/1' range_end: 'resource_group/keyspace/settings/2'";
  Expect("/meta_storagepb.MetaStorage/Get", {{"t", unslashed}});
  Expect("/etcdserverpb.KV/Range", {{"", unslashed}});
}

// A request that is parsed as another type would be judged by the wrong fields.
TEST(OwnerMethodTest, AgreesWithTheRulesAndTheProtocol) {
  for (const std::string name :
       {"pdpb.PD", "etcdserverpb.KV", "etcdserverpb.Watch", "etcdserverpb.Lease",
        "etcdserverpb.Maintenance", "v3lockpb.Lock", "v3electionpb.Election",
        "meta_storagepb.MetaStorage", "resource_manager.ResourceManager"}) {
    const auto* service =
        google::protobuf::DescriptorPool::generated_pool()->FindServiceByName(name);
    ASSERT_NE(service, nullptr) << name;
    for (int i = 0; i < service->method_count(); ++i) {
      const std::string path = "/" + name + "/" + service->method(i)->name();
      const OwnerMethod* method = FindOwnerMethod(path);
      EXPECT_EQ(method != nullptr, access::AudienceOf(path) == access::Audience::kOwner) << path;
      if (method == nullptr) continue;
      EXPECT_EQ(method->prototype->GetDescriptor(), service->method(i)->input_type()) << path;
    }
  }
}

}  // namespace
}  // namespace tikv::pd::guard
