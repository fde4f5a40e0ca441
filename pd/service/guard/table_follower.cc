#include "pd/service/guard/table_follower.h"

#include <algorithm>
#include <chrono>

#include "lib/base/status.h"
#include "lib/env/executor.h"
#include "lib/rpc/divert.h"

namespace tikv::pd::guard {
namespace {

using access::Audience;
using protocol::AccessTable;

constexpr char kTableRecords[] = "raft/access/";
constexpr uint64_t kAwaitsCopyVersion = 1;

absl::StatusOr<AccessTable> ReadTable(meta::MetaStore* store, uint64_t cluster_id,
                                      const Host& host) {
  const std::string root = meta::KeyRoot(cluster_id) + kTableRecords;
  ASSIGN_OR_RETURN(const meta::RangeResult found,
                   store->RangeLocal(meta::KeySelector::Prefix(root)));
  AccessTable table;
  if (found.kvs.empty()) return table;
  const auto head = std::ranges::find(found.kvs, root + "head", &meta::KeyValue::key);
  if (head == found.kvs.end() || !table.ParseFromString(head->value) || table.version() == 0) {
    return DataLoss("the record {}head is missing or damaged", root);
  }
  const std::string grants = root + "grants/";
  for (const meta::KeyValue& record : found.kvs) {
    if (!record.key.starts_with(grants)) continue;
    protocol::Grant grant;
    if (grant.ParseFromString(record.value) && record.key == grants + grant.name()) {
      *table.add_grants() = std::move(grant);
    } else if (host.report) {
      host.report("ignoring a damaged grant", record.key.substr(0, 256));
    }
  }
  return table;
}

}  // namespace

TableFollower::TableFollower(const Host* host, meta::ReplicatedStore* store, Executor* strand)
    : host_(host), store_(store), strand_(strand), restarted_(store->cluster_id() != 0) {
  store->Follow(kTableRecords, [this] { Load(); });
  Load();
}

void TableFollower::Start() {
  if (host_->authenticates) Confirm();
}

void TableFollower::Load() {
  // The store has yet to notice an id that came with a snapshot, and keeps one that was deleted.
  uint64_t cluster_id = meta::ReadClusterId(store_->machine());
  if (cluster_id == 0) cluster_id = store_->cluster_id();
  if (cluster_id == 0) return;
  absl::StatusOr<AccessTable> table = ReadTable(store_, cluster_id, *host_);
  if (!table.ok()) {
    if (host_->report) host_->report("cannot read the access table", Message(table.status()));
    // Without members anybody may have written the record, and nobody could repair it.
    if (!host_->authenticates) return;
    table.emplace().set_mode(AccessTable::ENFORCE);
  }
  const bool open = table->mode() == AccessTable::OFF || table->mode() == AccessTable::LOG;
  if (!open && !host_->authenticates && host_->warn) {
    host_->warn(
        "access control is enforced, so this member refuses the cluster's own servers until it has "
        "security.member-cn");
  }
  host_->authorizer->SetTable(*table);
  const State loaded = open ? State::kOpen : State::kEnforced;
  state_ = table->version() == kAwaitsCopyVersion ? State::kMissing : loaded;
}

void TableFollower::Confirm() {
  store_->replica().Linearize([this, asked = host_->clock->Now()](const absl::Status& status) {
    if (!status.ok()) return;
    confirmed_at_ = asked;
    caught_up_ = true;
  });
  strand_->PostAfter(std::chrono::milliseconds(500), [this] { Confirm(); });
}

bool TableFollower::Trusted(Audience audience) const {
  constexpr Duration kMaxAge = std::chrono::seconds(5);
  const State state = state_;
  if (state == State::kMissing) return false;
  if (store_->IsLeader()) return true;
  if (audience == Audience::kMonitor) return restarted_ || caught_up_;
  return caught_up_ &&
         (state == State::kOpen || host_->clock->Now() - confirmed_at_.load() <= kMaxAge);
}

absl::Status TableFollower::Admit(std::string_view name, Audience audience) const {
  if (audience == Audience::kAnyone || std::ranges::count(host_->member_names, name) > 0 ||
      Trusted(audience)) {
    return absl::OkStatus();
  }
  return Unavailable("this PD member cannot check access rights: {}",
                     state_ == State::kMissing ? "it is waiting for the cluster's access table"
                                               : "it has not caught up with a leader");
}

void TableFollower::Install(rpc::Server* server, http::Router* router) const {
  if (!host_->authenticates) return;
  const auto gate_of = [this](std::string_view action) {
    return [this, audience = access::AudienceOf(action).value_or(Audience::kAdmin)](
               const auto& in) { return Admit(host_->authorizer->Identify(in).name, audience); };
  };
  rpc::WrapHandlers(
      server, [&](const std::string& path, rpc::UnaryHandler* unary, rpc::StreamFactory* factory) {
        if (access::AudienceOf(path) == Audience::kAnyone) return;
        const auto gate = gate_of(path);
        if (unary != nullptr) {
          *unary = [gate, inner = std::move(*unary)](rpc::UnaryCall& call, rpc::RawResponder out) {
            const absl::Status status = gate(call.context());
            status.ok() ? inner(call, std::move(out)) : out.Fail(status);
          };
          return;
        }
        *factory = [gate, inner = std::move(*factory)](const rpc::ServerStream& stream,
                                                       const rpc::CallContext& call) {
          const absl::Status status = gate(call);
          if (!status.ok()) stream.Finish(status);
          return status.ok() ? inner(stream, call) : nullptr;
        };
      });
  router->WrapHandlers([&](const std::string& route, http::Handler* handler) {
    const auto gate = gate_of(route);
    *handler = [gate, inner = std::move(*handler)](http::Request in, http::Responder out) {
      const absl::Status status = gate(in);
      if (status.ok()) return inner(std::move(in), std::move(out));
      out.Send(http::Response::Text(503, fmt::format("{}\n", Message(status))));
    };
  });
}

}  // namespace tikv::pd::guard
