#include <algorithm>

#include "e2e/sim/world/nemesis.h"

namespace tikv::sim {
namespace {

// A supervisor's pause before it starts again what has ended.
constexpr Duration kWatchInterval = std::chrono::milliseconds(500);

}  // namespace

void Nemesis::StopHost(const ActivePtr& active, Host* host) {
  const Episode& e = *active->episode;
  const bool power_cut = e.what == Fault::kPowerCut;
  const bool at_once = e.before_write == 0 && e.before_sync == 0 && !e.before_rare;
  if (at_once) return BringDown(host, power_cut, e.lasts);
  if (host->down) return;
  // The disk says when: within a task of the machine's own, which is unheard from there on.
  host->disk.OnStop([this, host, power_cut, lasts = e.lasts] {
    if (host->down) return;  // It is being destroyed.
    host->down = true;
    host->machine.Kill();
    cluster_->strand()->Post([this, host, power_cut, lasts] {
      host->down = false;
      BringDown(host, power_cut, lasts);
    });
  });
  if (e.before_write > 0) host->disk.StopBefore(host->disk.operations() + e.before_write);
  if (e.before_sync > 0) host->disk.StopBeforeSync(host->disk.syncs() + e.before_sync);
  if (e.before_rare && !host->disk.kinds().empty()) {
    const auto& kinds = host->disk.kinds();
    const auto nth = static_cast<ptrdiff_t>(active->random.Uniform(kinds.size()));
    host->disk.StopBeforeKind(std::next(kinds.begin(), nth)->first);
  }
}

void Nemesis::BringDown(Host* host, bool power_cut, Duration lasts) {
  if (host->down) return;
  host->down = true;
  host->disk.StopNoMore();
  power_cut ? host->CutPower() : host->Kill();
  report_(fmt::format("{} {}", host->name(), power_cut ? "loses power" : "is killed"));
  if (ended_) return BringUp(host);
  cluster_->strand()->PostAfter(lasts, [this, host] {
    if (host->down) BringUp(host);
  });
}

void Nemesis::BringUp(Host* host) {
  host->down = false;
  host->start_skipped = host->removed;
  if (host->removed) return;
  report_(fmt::format("{} starts", host->name()));
  cluster_->Count("restarts");
  host->Start();
}

void Nemesis::Watch() {
  cluster_->strand()->PostAfter(kWatchInterval, [this] {
    for (Host* host : cluster_->hosts()) {
      if (host->down || host->running() || host->removed) continue;
      if (host->may_be_removed && absl::IsFailedPrecondition(host->ended())) {
        host->removed = true;
        continue;
      }
      const std::string why(host->ended().message());
      // A server that starts while PD is away gives up, and its supervisor tries again.
      const bool no_pd =
          absl::IsDeadlineExceeded(host->ended()) || absl::IsUnavailable(host->ended());
      report_(fmt::format("{} has ended: {}", host->name(), why));
      cluster_->Count("ends");
      if (!host->disk_suffered && !no_pd && unexplained_end_.empty()) {
        unexplained_end_ = fmt::format("{} ended by itself: {}", host->name(), why);
      }
      host->Start();
    }
    Watch();
  });
}

// What the active episodes make of it.
void Nemesis::RefreshDisk(Host* host) {
  const Scheduler* const scheduler = &cluster_->scheduler();
  cluster_->SetSpeed(host);
  host->disk.SetCapacity(UINT64_MAX);
  host->disk.FailWhen(nullptr);
  for (const ActivePtr& active : active_) {
    if (std::ranges::count(active->hosts, host) == 0) continue;
    const Episode& e = *active->episode;
    switch (e.what) {
      case Fault::kDiskFull:
        host->disk.SetCapacity(host->disk.used() + e.amount_bytes.bytes);
        break;
      case Fault::kDiskError:
        host->disk.FailWhen([active, &e](const DiskAccess& access) {
          return (!e.reads_only || access.kind == DiskAccess::kRead) &&
                 active->random.Fraction() < e.rate;
        });
        break;
      case Fault::kSyncError:
        host->disk.FailWhen([active, failed = false](const DiskAccess& access) mutable {
          return access.kind == DiskAccess::kSync && !std::exchange(failed, true);
        });
        break;
      // One task may still be at it when these are over.
      case Fault::kSlowDisk:
        host->disk.DelayBy(
            [active, scheduler, most = static_cast<uint64_t>(e.amount.count())](const DiskAccess&) {
              if (scheduler->Now() >= active->end) return Duration(0);
              return Duration(static_cast<int64_t>(active->random.Uniform(most + 1)));
            });
        break;
      case Fault::kHungDisk:
        host->disk.DelayBy([active, scheduler](const DiskAccess&) {
          return std::max(Duration(0), active->end - scheduler->Now());
        });
        break;
      default:
        continue;
    }
    if (e.what <= Fault::kSyncError) host->disk_suffered = true;
  }
}

void Nemesis::RefreshEngines() {
  const Scheduler* const scheduler = &cluster_->scheduler();
  for (const auto& store : cluster_->stores()) {
    store->node.StallEngine(nullptr);
    for (const ActivePtr& active : active_) {
      if (active->episode->what != Fault::kEngineStall) continue;
      if (std::ranges::count(active->hosts, store.get()) == 0) continue;
      store->node.StallEngine([active, scheduler] {
        const Episode& e = *active->episode;
        if (active->random.Fraction() >= e.rate) return Duration(0);
        const auto most = static_cast<uint64_t>(e.amount.count());
        const Duration stall(static_cast<int64_t>(active->random.Uniform(most + 1)));
        return std::clamp(active->end - scheduler->Now(), Duration(0), stall);
      });
    }
  }
}

void Nemesis::RefreshClock(Host* host) {
  double ppm = host->drift_ppm;
  for (const ActivePtr& active : active_) {
    if (active->episode->what == Fault::kClockDrift &&
        std::ranges::count(active->hosts, host) > 0) {
      ppm = active->episode->rate * 1e6;
    }
  }
  host->machine.clock()->SetDrift(ppm);
}

}  // namespace tikv::sim
