#include "protocol/announcement.h"

#include "lib/base/cluster_format.h"
#include "proto/extension_fields.h"

namespace tikv::protocol {
namespace {

// After a downgrade, PD still has the fields that the newer release declared.
constexpr int kFirstDeclaredFormat = 9;

}  // namespace

void AnnounceFormat(metapb::Store* store) {
  replicapb::ServerFields fields;
  fields.set_format(kCurrentFormat);
  ReplaceExtension(store, fields);
  store->set_git_hash(StoreAnnouncement());
}

int FormatOf(const metapb::Store& store) {
  const int legacy = FormatOfStore(store.git_hash());
  if (legacy < kFirstDeclaredFormat) return legacy;
  // Without ExtensionOf, which is too slow for PD's checks of each region.
  const auto& fields = metapb::Store::GetReflection()->GetUnknownFields(store);
  for (int i = 0; i < fields.field_count(); ++i) {
    const google::protobuf::UnknownField& field = fields.field(i);
    if (field.number() == replicapb::ServerFields::kFormatFieldNumber &&
        field.type() == google::protobuf::UnknownField::TYPE_VARINT)
      return static_cast<int>(field.varint());
  }
  return legacy;
}

std::string EncodeAnnouncement(bool holds_format, bool authenticates) {
  replicapb::ServerFields fields;
  fields.set_format(kCurrentFormat);
  fields.set_holds_format(holds_format);
  fields.set_authenticates(authenticates);
  return fields.SerializeAsString();
}

replicapb::ServerFields DecodeAnnouncement(const std::string& attribute,
                                           std::string_view git_hash) {
  replicapb::ServerFields fields;
  const int legacy = FormatOfMember(git_hash);
  if (legacy >= kFirstDeclaredFormat && fields.ParseFromString(attribute) &&
      fields.format() >= kFirstDeclaredFormat)
    return fields;
  fields.set_format(static_cast<uint32_t>(legacy));
  fields.set_holds_format(MemberHoldsFormat(git_hash));
  fields.set_authenticates(MemberAuthenticates(git_hash));
  return fields;
}

}  // namespace tikv::protocol
