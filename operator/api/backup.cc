#include "operator/api/backup.h"

#include "operator/api/custom.h"

namespace tikv_operator::api {

absl::StatusOr<TikvBackup> TikvBackup::Parse(const Json& object) {
  return ParseCustom<TikvBackup>(object);
}

absl::StatusOr<TikvBackupSchedule> TikvBackupSchedule::Parse(const Json& object) {
  return ParseCustom<TikvBackupSchedule>(object);
}

}  // namespace tikv_operator::api
