#include "operator/spec/revision.h"

#include <gtest/gtest.h>

#include "operator/spec/names.h"
#include "operator/spec/pods.h"

namespace tikv_operator::spec {
namespace {

// Running pods are restarted only for a new revision, so they would never get such a field.
// Covers the texts, numbers and booleans at the top of the spec.
TEST(Revision, CoversTheFieldsThatReachAStoresPod) {
  api::TikvCluster cluster;
  cluster.meta.name = "basic";
  cluster.meta.ns = "default";
  const api::GroupSpec group;
  const auto pod = [&] {
    return StorePod({.cluster = cluster, .group = group, .group_name = "tikv"});
  };
  const auto revision = [&] { return RevisionOf(cluster.spec, kTikv, group.instance, ""); };
  const api::Json first_pod = pod();
  const std::string first_revision = revision();

  const auto check = [&]<class T>(const char* name, T& value) {
    const T first = value;
    if constexpr (std::is_same_v<T, std::string>) value += "x";
    if constexpr (std::is_same_v<T, int64_t>) ++value;
    if constexpr (std::is_same_v<T, bool>) value = !value;
    EXPECT_TRUE(pod() == first_pod || revision() != first_revision)
        << "spec." << name << " changes the pod; add it to RevisionOf in revision.cc";
    value = first;
  };
  cluster.spec.Fields(check);
}

}  // namespace
}  // namespace tikv_operator::spec
