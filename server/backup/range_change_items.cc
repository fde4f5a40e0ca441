#include "server/backup/range_change_items.h"

#include "lib/base/bytes.h"
#include "lib/encryption/crypto.h"
#include "proto/pdpb.pb.h"
#include "protocol/backup.h"

namespace tikv::server {

std::string RandomItemName() { return Hex(encryption::SecureRandom(12)); }

std::string StoreItemRequest(const RangeChangeLog::Item& item) {
  pdpb::StoreGlobalConfigRequest request;
  request.set_config_path(std::string(protocol::kBackupConfigPath));
  pdpb::GlobalConfigItem* change = request.add_changes();
  change->set_name(item.name);
  change->set_payload(item.payload);
  if (item.payload.empty()) change->set_kind(pdpb::DELETE);
  if (item.changed) {
    // Each attempt has a new value: a late one must not bring back what a backup has already seen.
    change = request.add_changes();
    change->set_name(std::string(protocol::kUnversionedChangeItem));
    change->set_payload(RandomItemName());
  }
  return request.SerializeAsString();
}

}  // namespace tikv::server
