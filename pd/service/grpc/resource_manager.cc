#include "lib/base/status.h"
#include "pd/meta/meta_store.h"
#include "pd/service/grpc/pd_service.h"
#include "proto/resource_manager.pb.h"

namespace tikv::pd {
namespace {

constexpr char kResourceManagerPath[] = "/resource_manager.ResourceManager/";
// Where TiKV and TiDB read the groups, too.
constexpr char kSettings[] = "resource_group/settings/";
constexpr size_t kMaxNameBytes = 256;

resource_manager::ResourceGroup DefaultGroup() {
  resource_manager::ResourceGroup g;
  g.set_name("default");
  g.set_mode(resource_manager::RUMode);
  g.set_priority(8);
  auto* settings = g.mutable_r_u_settings()->mutable_r_u()->mutable_settings();
  settings->set_fill_rate((uint64_t{1} << 31) - 1);
  settings->set_burst_limit(-1);
  return g;
}

absl::Status NoSuchGroup(const std::string& name) {
  return Unknown("resource group not found, the group {} does not exist", name);
}

using Groups = absl::StatusOr<std::vector<resource_manager::ResourceGroup>>;

// The stored groups within `range`, and the default one unless it has been changed.
void Load(Cluster* cluster, meta::KeyRange range, Callback<Groups> done) {
  cluster->host().meta->Range(
      std::move(range), {}, [done = std::move(done)](absl::StatusOr<meta::RangeResult> r) mutable {
        if (!r.ok()) return std::move(done)(r.status());
        std::vector<resource_manager::ResourceGroup> groups;
        for (const auto& kv : r->kvs) {
          resource_manager::ResourceGroup g;
          if (g.ParseFromString(kv.value)) groups.push_back(std::move(g));
        }
        std::move(done)(std::move(groups));
      });
}

void GetGroup(Cluster* cluster, const resource_manager::GetResourceGroupRequest& request,
              rpc::Responder<resource_manager::GetResourceGroupResponse> responder) {
  const std::string& name = request.resource_group_name();
  Load(cluster, meta::KeyRange::Single(kSettings + name),
       [name, responder = std::move(responder)](Groups groups) mutable {
         if (!groups.ok()) return responder.Fail(groups.status());
         if (groups->empty() && name == "default") groups->push_back(DefaultGroup());
         if (groups->empty()) return responder.Fail(NoSuchGroup(name));
         resource_manager::GetResourceGroupResponse r;
         *r.mutable_group() = groups->front();
         responder.Reply(r);
       });
}

void ListGroups(Cluster* cluster, const resource_manager::ListResourceGroupsRequest&,
                rpc::Responder<resource_manager::ListResourceGroupsResponse> responder) {
  Load(cluster, meta::KeyRange::Prefix(kSettings),
       [responder = std::move(responder)](Groups groups) mutable {
         if (!groups.ok()) return responder.Fail(groups.status());
         resource_manager::ListResourceGroupsResponse r;
         bool has_default = false;
         for (auto& g : *groups) {
           has_default |= g.name() == "default";
           *r.add_groups() = std::move(g);
         }
         if (!has_default) *r.add_groups() = DefaultGroup();
         responder.Reply(r);
       });
}

template <class Response>
void Commit(Cluster* cluster, meta::Op op, rpc::Responder<Response> responder) {
  cluster->host().meta->Commit(
      {.then = {std::move(op)}},
      [responder = std::move(responder)](absl::StatusOr<meta::TxnResult> result) mutable {
        if (!result.ok()) return responder.Fail(result.status());
        Response r;
        r.set_body("Success!");
        responder.Reply(r);
      });
}

absl::Status CheckGroup(const resource_manager::ResourceGroup& g) {
  if (g.name().empty() || g.name().size() > kMaxNameBytes ||
      g.name().find('/') != std::string::npos) {
    return Unknown("invalid group name, the length should be in [1,32]");
  }
  if (g.priority() > 16) return Unknown("invalid group priority, the value should be in [0,16]");
  return absl::OkStatus();
}

// Adding, modifying and deleting succeed whether or not the group exists.  So a client can repeat
// a call, and TiDB can repair a group that is in its schema but not in a recovered PD.
void PutGroup(Cluster* cluster, const resource_manager::PutResourceGroupRequest& request,
              rpc::Responder<resource_manager::PutResourceGroupResponse> responder) {
  const resource_manager::ResourceGroup& group = request.group();
  if (absl::Status s = CheckGroup(group); !s.ok()) return responder.Fail(s);
  Commit(cluster, meta::Op::Put(kSettings + group.name(), group.SerializeAsString()),
         std::move(responder));
}

void DeleteGroup(Cluster* cluster, const resource_manager::DeleteResourceGroupRequest& request,
                 rpc::Responder<resource_manager::DeleteResourceGroupResponse> responder) {
  if (request.resource_group_name() == "default") {
    return responder.Fail(
        Unknown("[PD:resourcemanager:ErrDeleteReservedGroup]cannot delete reserved group"));
  }
  Commit(cluster, meta::Op::Delete(kSettings + request.resource_group_name()),
         std::move(responder));
}

// Grants what is asked for: nothing is throttled here.  Stays open, as TiKV demands.
class TokenStream : public rpc::StreamHandler {
 public:
  explicit TokenStream(rpc::ServerStream stream) : stream_(std::move(stream)) {}

  void OnMessage(std::string_view bytes) override {
    resource_manager::TokenBucketsRequest request;
    absl::Status s = rpc::ParseMessage(
        bytes, std::string(kResourceManagerPath) + "AcquireTokenBuckets", &request);
    if (!s.ok()) return stream_.Finish(s);
    resource_manager::TokenBucketsResponse r;
    for (const auto& ask : request.requests()) {
      auto* grant = r.add_responses();
      grant->set_resource_group_name(ask.resource_group_name());
      for (const auto& item : ask.ru_items().request_r_u()) {
        auto* tokens = grant->add_granted_r_u_tokens();
        tokens->set_type(item.type());
        tokens->mutable_granted_tokens()->set_tokens(item.value());
        tokens->mutable_granted_tokens()->mutable_settings()->set_burst_limit(-1);
      }
    }
    stream_.SendFramed(rpc::SerializeFramed(r));
  }
  void OnHalfClose() override { stream_.Finish(absl::OkStatus()); }

 private:
  rpc::ServerStream stream_;
};

}  // namespace

void PdService::RegisterResourceManager() {
  const std::string path = kResourceManagerPath;
  LeaderUnary(path + "ListResourceGroups", ListGroups);
  LeaderUnary(path + "GetResourceGroup", GetGroup);
  LeaderUnary(path + "AddResourceGroup", PutGroup);
  LeaderUnary(path + "ModifyResourceGroup", PutGroup);
  LeaderUnary(path + "DeleteResourceGroup", DeleteGroup);
  Stream(path + "AcquireTokenBuckets", kLeader,
         [](rpc::ServerStream s) { return std::make_unique<TokenStream>(std::move(s)); });
}

}  // namespace tikv::pd
