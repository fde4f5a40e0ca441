#include "pd/cluster/region_mirror.h"

#include "lib/base/check.h"
#include "lib/env/executor.h"
#include "lib/metrics/metrics.h"
#include "pd/meta/meta_store.h"

namespace tikv::pd {
namespace {

constexpr std::chrono::seconds kFirstPassDelay{10}, kPassRetryDelay{60};
constexpr std::chrono::milliseconds kPagePause{10};

size_t Fingerprint(const RegionInfo& region) {
  return std::hash<std::string>()(region.meta.SerializeAsString()) + region.leader.id();
}

}  // namespace

RegionMirror::RegionMirror(const Host* host, RegionCache* cache, AskLeader ask)
    : host_(host), cache_(cache), ask_(std::move(ask)) {
  CHECK(cache != nullptr);
  if (host->metrics == nullptr) return;
  mirrored_ = &host->metrics->AddGauge(
      "pd_region_cache_mirrored", "Regions in this member's last complete copy of a leader's.");
}

void RegionMirror::Start() { RestartAfter(kFirstPassDelay); }

bool RegionMirror::Leads() const { return host_->meta->leader_term() != 0; }

void RegionMirror::RestartAfter(std::chrono::seconds delay) {
  pass_ = Pass();
  host_->executor->PostAfter(delay, [this] { ReadSaved(""); });
}

void RegionMirror::ReadSaved(const std::string& from) {
  if (Leads()) return RestartAfter(kPassRetryDelay);
  RegionRecords page;
  const std::optional<std::string> next = cache_->Read(from, kPage, &page).value_or(std::nullopt);
  for (const auto& region : page.Decode(0, kPage)) {
    pass_.unmet[region->meta.id()] = Fingerprint(*region);
  }
  if (!next) return RequestPage();
  host_->executor->Post([this, next = *next] { ReadSaved(next); });
}

void RegionMirror::RequestPage() {
  pdpb::ScanRegionsRequest request;
  request.mutable_header()->set_cluster_id(host_->meta->cluster_id());
  request.set_start_key(pass_.next_key);
  request.set_limit(kPage);
  ask_(request, [this](Reply reply) { OnPage(std::move(reply)); });
}

void RegionMirror::OnPage(Reply reply) {
  CHECK(host_->executor->InThread());
  if (Leads() || !reply.ok() || reply->regions().empty()) return RestartAfter(kPassRetryDelay);
  const bool last =
      reply->regions_size() < kPage || reply->regions().rbegin()->region().end_key().empty();
  if (last && pass_.regions == 0) return RestartAfter(kPassRetryDelay);
  for (pdpb::Region& scanned : *reply->mutable_regions()) {
    pass_.holes |= scanned.region().start_key() > pass_.next_key;
    pass_.next_key = scanned.region().end_key();
    ++pass_.regions;
    SaveIfChanged(&scanned);
  }
  if (!cache_->Flush().ok()) return RestartAfter(kInterval);
  if (last) return Finish();
  host_->executor->PostAfter(kPagePause, [this] { RequestPage(); });
}

void RegionMirror::SaveIfChanged(pdpb::Region* scanned) {
  auto region = std::make_shared<RegionInfo>();
  region->meta.Swap(scanned->mutable_region());
  region->leader.Swap(scanned->mutable_leader());
  const auto saved = pass_.unmet.extract(region->meta.id());
  if (saved.empty() || saved.mapped() != Fingerprint(*region)) cache_->Save(std::move(region));
}

void RegionMirror::Finish() {
  // A leader with holes is probably new, and knows less than this member does.
  if (pass_.holes || !pass_.next_key.empty()) return RestartAfter(kInterval);
  for (const auto& [id, fingerprint] : pass_.unmet) cache_->Remove(RegionId(id));
  if (cache_->Flush().ok() && mirrored_ != nullptr)
    mirrored_->Set(static_cast<double>(pass_.regions));
  RestartAfter(kInterval);
}

}  // namespace tikv::pd
