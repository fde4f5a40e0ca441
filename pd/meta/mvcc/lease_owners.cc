#include "pd/meta/mvcc/lease_owners.h"

#include <google/protobuf/unknown_field_set.h>

#include <utility>

#include "proto/etcdserverpb.pb.h"

namespace tikv::pd::meta {
namespace {

constexpr int kLeaseOwnerField = 10'000;  // Listed in proto/extensions.proto.

}  // namespace

void SetLeaseOwner(etcdserverpb::LeaseGrantRequest* request, std::string_view owner) {
  auto* fields = etcdserverpb::LeaseGrantRequest::GetReflection()->MutableUnknownFields(request);
  fields->Clear();
  if (!owner.empty()) fields->AddLengthDelimited(kLeaseOwnerField, std::string(owner));
}

std::string LeaseOwnerIn(const etcdserverpb::LeaseGrantRequest& request) {
  using google::protobuf::UnknownField;
  const auto& fields = etcdserverpb::LeaseGrantRequest::GetReflection()->GetUnknownFields(request);
  if (fields.empty()) return "";
  const UnknownField& field = fields.field(0);
  const bool is_owner =
      field.number() == kLeaseOwnerField && field.type() == UnknownField::TYPE_LENGTH_DELIMITED;
  return is_owner ? field.length_delimited() : "";
}

void LeaseOwners::Replace(std::map<int64_t, std::string> owners) {
  const MutexLock lock(&mutex_);
  owners_ = std::move(owners);
  counts_.clear();
  for (const auto& [lease, owner] : owners_) ++counts_[owner];
}

void LeaseOwners::Add(int64_t lease, std::string owner) {
  const MutexLock lock(&mutex_);
  ++counts_[owner];
  owners_.emplace(lease, std::move(owner));
}

void LeaseOwners::Remove(int64_t lease) {
  const MutexLock lock(&mutex_);
  const auto removed = owners_.extract(lease);
  if (!removed.empty() && --counts_[removed.mapped()] == 0) counts_.erase(removed.mapped());
}

std::optional<std::string> LeaseOwners::Find(int64_t lease) const {
  const MutexLock lock(&mutex_);
  const auto found = owners_.find(lease);
  return found == owners_.end() ? std::nullopt : std::optional(found->second);
}

size_t LeaseOwners::Count(std::string_view owner) const {
  const MutexLock lock(&mutex_);
  const auto found = counts_.find(owner);
  return found == counts_.end() ? 0 : found->second;
}

}  // namespace tikv::pd::meta
