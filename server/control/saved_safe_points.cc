#include "server/control/saved_safe_points.h"

#include "lib/base/bytes.h"
#include "lib/base/status.h"
#include "server/codec/keys.h"

namespace tikv::server {
namespace {

absl::Status SaveSafePoints(const SafePoints& points, engine::KvEngine* engine) {
  std::string bytes;
  PutBig64(&bytes, points.unified);
  for (const auto& [keyspace, point] : points.by_keyspace) {
    PutBig64(&bytes, keyspace);
    PutBig64(&bytes, point);
  }
  engine::WriteBatch batch;
  batch.Put(engine::Cf::kRaft, kSafePointsKey, bytes);
  return engine->Write(&batch, {.sync = true});
}

absl::StatusOr<SafePoints> RaiseSaved(const SafePoints& answer, engine::KvEngine* engine) {
  ASSIGN_OR_RETURN(const SafePoints saved, ReadSavedSafePoints(*engine));
  SafePoints raised = saved;
  raised.RaiseTo(answer);
  if (raised != saved) RETURN_IF_ERROR(SaveSafePoints(raised, engine));
  raised.standby_position = answer.standby_position;
  return raised;
}

}  // namespace

absl::StatusOr<SafePoints> ReadSavedSafePoints(const engine::Reader& engine) {
  std::string record;
  ASSIGN_OR_RETURN(const bool found, engine.Get(engine::Cf::kRaft, kSafePointsKey, &record));
  if (!found) return SafePoints();
  const std::string_view bytes = record;
  if (bytes.size() % 16 != 8)
    return DataLoss("the store's record of the GC safe points is damaged");
  SafePoints points{.unified = GetBig64(bytes)};
  for (size_t at = 8; at < bytes.size(); at += 16)
    points.by_keyspace[static_cast<uint32_t>(GetBig64(bytes.substr(at)))] =
        GetBig64(bytes.substr(at + 8));
  return points;
}

SafePointSource WithSavedSafePoints(SafePointSource pd, engine::KvEngine* engine) {
  return [pd = std::move(pd), engine](Callback<absl::StatusOr<SafePoints>> done) {
    pd([engine, done = std::move(done)](const absl::StatusOr<SafePoints>& answer) mutable {
      std::move(done)(answer.ok() ? RaiseSaved(*answer, engine) : answer);
    });
  };
}

}  // namespace tikv::server
