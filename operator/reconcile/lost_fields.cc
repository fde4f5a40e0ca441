// A CRD that goes back, as with `helm rollback`, erases the fields that it does not know.  That
// must not be taken for an edit.  It also erases status.fieldsRecorded, which an edit does not.
#include <absl/strings/str_join.h>
#include <absl/strings/str_split.h>
#include <fmt/core.h>

#include "operator/reconcile/steps.h"

namespace tikv_operator::reconcile {
namespace {

constexpr char kFieldsAnnotation[] = "tikv.org/spec-fields";  // On the PDGroup.

// The paths of those that are set, two levels deep.
std::set<std::string> FieldsOf(const api::ClusterSpec& spec) {
  api::Json json = api::ToJson(spec);
  for (const api::StoreGroupTemplate& group : spec.tikv)
    json["tikv[" + group.name + "]"] = api::ToJson(group);
  std::set<std::string> paths;
  for (const auto& field : json.items()) {
    if (field.value() != false) paths.insert(field.key());
    if (!field.value().is_object()) continue;
    for (const auto& inner : field.value().items()) paths.insert(field.key() + "." + inner.key());
  }
  return paths;
}

std::vector<std::string> LostFields(const Pass& pass, const Group& pd) {
  const std::set<std::string> present = FieldsOf(pass.seen.cluster.spec);
  std::vector<std::string> lost;
  for (const auto piece :
       absl::StrSplit(pd.meta.Annotation(kFieldsAnnotation), ',', absl::SkipEmpty())) {
    const std::string path(piece);
    const bool named = !lost.empty() && path.starts_with(lost.back() + ".");
    if (!named && !present.contains(path)) lost.push_back(path);
  }
  return lost;
}

}  // namespace

bool SpecIsWhole(Pass& pass) {
  const Group* pd = pass.FindGroup(spec::PdGroupName(pass.cluster));
  // The group of a deleted cluster of this name may still be there.
  const bool ours = pd != nullptr && pd->meta.owner && pd->meta.owner->uid == pass.cluster.meta.uid;
  const std::vector<std::string> lost = ours && !pass.cluster.status.fields_recorded
                                            ? LostFields(pass, *pd)
                                            : std::vector<std::string>();
  if (pass.seen.crds_outdated) {
    pass.Freeze("CrdsOutdated",
                "the CRDs are older than the operator, and drop fields: upgrade the operator's "
                "chart, or run `tikv-operator crds | kubectl apply --server-side -f -`");
  }
  if (!lost.empty()) {
    pass.Freeze(
        "FieldsLost",
        fmt::format(
            "the spec has lost {} under an older CRD or operator: apply the cluster's manifest "
            "again or, if that was meant, run `kubectl annotate -n {} pdgroup/{} {}-`",
            absl::StrJoin(lost, ", "), pd->meta.ns, pd->meta.name, kFieldsAnnotation));
    return false;
  }
  if (pass.cluster.spec.encryption || pass.cluster.status.cluster_id.empty()) return true;
  // The pods tell even if nothing was recorded.
  for (const Instance* instance : pass.Instances()) {
    if (instance->pod == nullptr || instance->pod->master_key_secret.empty()) continue;
    const bool from_template =
        instance->group == nullptr ||
        instance->group->spec.instance.pod.text.find(api::kMasterKeyVolume) != std::string::npos;
    if (from_template) continue;
    pass.Freeze("FieldsLost", fmt::format("the spec has lost encryption, but {} runs with the key "
                                          "in secret {}: apply the cluster's manifest again",
                                          instance->meta.name, instance->pod->master_key_secret));
    return pass.seen.cluster.spec.encryption.has_value();
  }
  return true;
}

// By a patch, because an older operator's apply would remove what we had applied.
void RecordFields(Pass& pass) {
  pass.cluster.status.fields_recorded = true;
  const Group* pd = pass.FindGroup(spec::PdGroupName(pass.cluster));
  const std::string fields = absl::StrJoin(FieldsOf(pass.seen.cluster.spec), ",");
  if (pd == nullptr || pd->meta.Annotation(kFieldsAnnotation) == fields) return;
  pass.Do(Patch{
      pd->ref(), pd->meta.uid, {{"metadata", {{"annotations", {{kFieldsAnnotation, fields}}}}}}});
}

}  // namespace tikv_operator::reconcile
