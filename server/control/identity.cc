#include "server/control/identity.h"

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "lib/base/status.h"
#include "lib/engine/rocks/peek.h"
#include "proto/raft_serverpb.pb.h"
#include "server/codec/keys.h"
#include "server/raftstore/pipeline/records.h"

namespace tikv::server {
namespace {

constexpr engine::WriteOptions kDurable{.sync = true};

absl::StatusOr<StoreIdentity> ParseIdentity(const std::string& bytes) {
  raft_serverpb::StoreIdent ident;
  if (!ident.ParseFromString(bytes)) return DataLoss("the store's identity record is damaged");
  return StoreIdentity{ClusterId(ident.cluster_id()), StoreId(ident.store_id()),
                       static_cast<ApiVersion>(ident.api_version())};
}

absl::Status WriteIdentity(engine::KvEngine* engine, const StoreIdentity& identity) {
  raft_serverpb::StoreIdent ident;
  ident.set_cluster_id(identity.cluster.value);
  ident.set_store_id(identity.store.value);
  ident.set_api_version(static_cast<kvrpcpb::APIVersion>(identity.api));
  engine::WriteBatch batch;
  batch.Put(engine::Cf::kRaft, kStoreIdentKey, ident.SerializeAsString());
  return engine->Write(&batch, kDurable);
}

// The region over the whole key space with one replica, here.
metapb::Region FirstRegion(uint64_t id, uint64_t peer_id, uint64_t store) {
  metapb::Region region;
  region.set_id(id);
  region.mutable_region_epoch()->set_conf_ver(1);
  region.mutable_region_epoch()->set_version(1);
  metapb::Peer* peer = region.add_peers();
  peer->set_id(peer_id);
  peer->set_store_id(store);
  return region;
}

absl::Status PrepareRegion(engine::KvEngine* engine, const metapb::Region& region) {
  raft_serverpb::RaftApplyState apply;
  apply.set_applied_index(kInitialIndex);
  apply.mutable_truncated_state()->set_index(kInitialIndex);
  apply.mutable_truncated_state()->set_term(kInitialTerm);
  engine::WriteBatch batch;
  batch.Put(engine::Cf::kRaft, kPrepareBootstrapKey, region.SerializeAsString());
  Applier::SaveLiveRegion(region, nullptr, &batch);
  batch.Put(engine::Cf::kRaft, ApplyStateKey(RegionId(region.id())), apply.SerializeAsString());
  return engine->Write(&batch, kDurable);
}

absl::Status FinishBootstrap(engine::KvEngine* engine, const metapb::Region& region, bool keep) {
  engine::WriteBatch batch;
  batch.Delete(engine::Cf::kRaft, kPrepareBootstrapKey);
  if (!keep) {
    batch.Delete(engine::Cf::kRaft, RegionStateKey(RegionId(region.id())));
    batch.Delete(engine::Cf::kRaft, ApplyStateKey(RegionId(region.id())));
  }
  return engine->Write(&batch, kDurable);
}

absl::Status CheckIdentity(const StoreIdentity& identity, ClusterId cluster, ApiVersion api,
                           const std::string& data_dir) {
  if (identity.cluster != cluster) {
    return FailedPrecondition(
        "data directory {} belongs to cluster {}, but PD serves cluster {}: use another "
        "--data-dir, or connect to the PD of that cluster",
        data_dir, identity.cluster.value, cluster.value);
  }
  if (identity.api != api) {
    return FailedPrecondition(
        "data directory {} was created with API {}, but the configuration asks for API {}: restore "
        "storage.api-version and storage.enable-ttl, or start with an empty directory",
        data_dir, ApiVersionName(identity.api), ApiVersionName(api));
  }
  return absl::OkStatus();
}

// One bootstrap: ask whether there is a cluster, prepare the region, tell PD, finish.
class Bootstrap : public std::enable_shared_from_this<Bootstrap> {
 public:
  Bootstrap(engine::KvEngine* engine, PdClient* pd, metapb::Store store,
            Callback<absl::Status> done)
      : engine_(engine), pd_(pd), store_(std::move(store)), done_(std::move(done)) {}

  void Start() {
    std::string bytes;
    const absl::StatusOr<bool> prepared =
        engine_->Get(engine::Cf::kRaft, kPrepareBootstrapKey, &bytes);
    if (!prepared.ok()) return Finish(prepared.status());
    prepared_ = *prepared;
    if (prepared_ && !region_.ParseFromString(bytes)) {
      return Finish(DataLoss("the record of the first region is damaged"));
    }
    pd_->IsBootstrapped([self = shared_from_this()](absl::StatusOr<bool> bootstrapped) {
      if (!bootstrapped.ok()) return self->Finish(bootstrapped.status());
      if (*bootstrapped) return self->prepared_ ? self->Resolve() : self->Finish(absl::OkStatus());
      self->prepared_ ? self->TellPd() : self->Prepare();
    });
  }

 private:
  void Prepare() {
    pd_->AllocIds(2, [self = shared_from_this()](absl::StatusOr<std::vector<uint64_t>> ids) {
      if (!ids.ok()) return self->Finish(ids.status());
      self->region_ = FirstRegion(ids->at(0), ids->at(1), self->store_.id());
      const absl::Status written = PrepareRegion(self->engine_, self->region_);
      written.ok() ? self->TellPd() : self->Finish(written);
    });
  }
  void TellPd() {
    pd_->Bootstrap(store_, region_, [self = shared_from_this()](const absl::Status& status) {
      if (status.ok()) return self->Finish(FinishBootstrap(self->engine_, self->region_, true));
      absl::IsAlreadyExists(status) ? self->Resolve() : self->Finish(status);
    });
  }
  // There is a cluster.  When PD knows our region, it is ours, by an earlier call: ids are given
  // out once, so nobody else can have made this region.
  void Resolve() {
    const RegionId id(region_.id());
    pd_->GetRegionById(id, [self = shared_from_this()](const absl::StatusOr<PdRegion>& found) {
      if (!found.ok() && !absl::IsNotFound(found.status())) return self->Finish(found.status());
      self->Finish(FinishBootstrap(self->engine_, self->region_, found.ok()));
    });
  }
  void Finish(absl::Status status) { std::move(done_)(std::move(status)); }

  engine::KvEngine* const engine_;
  PdClient* const pd_;
  const metapb::Store store_;
  Callback<absl::Status> done_;
  bool prepared_ = false;
  metapb::Region region_;
};

}  // namespace

absl::StatusOr<std::optional<StoreIdentity>> ReadIdentity(const engine::Reader& engine) {
  std::string bytes;
  ASSIGN_OR_RETURN(const bool found, engine.Get(engine::Cf::kRaft, kStoreIdentKey, &bytes));
  if (!found) return std::nullopt;
  ASSIGN_OR_RETURN(const StoreIdentity identity, ParseIdentity(bytes));
  return identity;
}

absl::StatusOr<config::DataIdentity> PeekIdentity(const std::string& engine_dir,
                                                  encryption::KeyRing* keys) {
  ASSIGN_OR_RETURN(const std::optional<std::string> bytes,
                   engine::PeekWriteOnceKey(engine_dir, engine::Cf::kRaft, kStoreIdentKey, keys));
  if (!bytes) return config::DataIdentity();
  ASSIGN_OR_RETURN(const StoreIdentity identity, ParseIdentity(*bytes));
  return config::DataIdentity{identity.cluster.value, identity.store.value};
}

void LoadOrCreateIdentity(engine::KvEngine* engine, PdClient* pd, ApiVersion api,
                          const std::string& data_dir,
                          Callback<absl::StatusOr<StoreIdentity>> done) {
  const absl::StatusOr<std::optional<StoreIdentity>> read = ReadIdentity(*engine);
  if (!read.ok()) return std::move(done)(read.status());
  if (const std::optional<StoreIdentity>& found = *read) {
    const absl::Status fits = CheckIdentity(*found, pd->cluster_id(), api, data_dir);
    return fits.ok() ? std::move(done)(*found) : std::move(done)(fits);
  }
  pd->AllocIds(1, [=, done = std::move(done)](absl::StatusOr<std::vector<uint64_t>> ids) mutable {
    if (!ids.ok()) return std::move(done)(ids.status());
    const StoreIdentity identity{pd->cluster_id(), StoreId(ids->front()), api};
    const absl::Status written = WriteIdentity(engine, identity);
    written.ok() ? std::move(done)(identity) : std::move(done)(written);
  });
}

void BootstrapCluster(engine::KvEngine* engine, PdClient* pd, const metapb::Store& store,
                      Callback<absl::Status> done) {
  std::make_shared<Bootstrap>(engine, pd, store, std::move(done))->Start();
}

}  // namespace tikv::server
