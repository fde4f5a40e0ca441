// The CRDs in the chart and the structs here say the same.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <yaml-cpp/yaml.h>

#include <fstream>

#include "operator/api/backup.h"
#include "operator/api/cluster.h"
#include "operator/api/tenant.h"

namespace tikv_operator::api {
namespace {

constexpr size_t kMostBytes = 64 << 10;  // What kubectl apply and etcd take without ado.

// Walks a struct beside its schema and notes where they differ.
class Comparison {
 public:
  Comparison(const YAML::Node& schema, std::string path, std::vector<std::string>* differences)
      : schema_(schema), path_(std::move(path)), differences_(differences) {}

  template <class T>
  void operator()(const char* name, T& value) {
    const YAML::Node member = schema_["properties"][name];
    const std::string path = path_ + "." + name;
    const bool of_pd = path_ == "TikvCluster.spec.pd" || path_ == "PDGroup.spec";
    if (of_pd && name == std::string_view("raftLogStorage")) return;  // Only stores have it.
    if (!member) return Note(path, "is missing in the CRD");
    if (!member["description"]) Note(path, "is not described");
    Compare(member, path, value);
  }

 private:
  void Compare(const YAML::Node& n, const std::string& path, std::string& v) {
    Scalar(n, path, "string", v);
  }
  void Compare(const YAML::Node& n, const std::string& path, int64_t& v) {
    Scalar(n, path, "integer", v);
  }
  void Compare(const YAML::Node& n, const std::string& path, bool& v) {
    Scalar(n, path, "boolean", v);
  }
  void Compare(const YAML::Node& n, const std::string& path, absl::Time&) {
    Type(n, path, "string");
  }
  void Compare(const YAML::Node& n, const std::string& path, absl::Duration& v) {
    std::string shown = absl::FormatDuration(v);
    Scalar(n, path, "string", shown);
  }
  void Compare(const YAML::Node& n, const std::string& path, RawJson&) { Type(n, path, "object"); }

  template <HasFields T>
  void Compare(const YAML::Node& n, const std::string& path, T& value) {
    Type(n, path, "object");
    Comparison inner(n, path, differences_);
    value.Fields(inner);
  }
  template <class T>
  void Compare(const YAML::Node& n, const std::string& path, std::vector<T>&) {
    Type(n, path, "array");
    T item{};
    Compare(n["items"], path + "[]", item);
  }
  template <class T>
  void Compare(const YAML::Node& n, const std::string& path, std::map<std::string, T>&) {
    Type(n, path, "object");
    T item{};
    Compare(n["additionalProperties"], path + "{}", item);
  }
  template <class T>
  void Compare(const YAML::Node& n, const std::string& path, std::optional<T>&) {
    T value{};
    Compare(n, path, value);
  }

  template <class T>
  void Scalar(const YAML::Node& n, const std::string& path, const std::string& type, const T& v) {
    Type(n, path, type);
    if (n["default"] && n["default"].as<T>() != v) Note(path, "has another default in the CRD");
  }
  void Type(const YAML::Node& n, const std::string& path, const std::string& type) {
    if (n["type"].as<std::string>("") != type) Note(path, "is no " + type + " in the CRD");
  }
  void Note(const std::string& path, const std::string& what) {
    differences_->push_back(path + " " + what);
  }

  const YAML::Node schema_;
  const std::string path_;
  std::vector<std::string>* const differences_;
};

std::string ReadCrd(const Resource& kind) {
  std::ifstream in("charts/tikv-operator/files/crds/" + std::string(kind.plural) + ".yaml");
  return {std::istreambuf_iterator<char>(in), {}};
}

template <class T>
class Crd : public testing::Test {};
using Kinds = testing::Types<TikvCluster, PDGroup, TiKVGroup, PDMember, TikvStore, TikvBackup,
                             TikvBackupSchedule, TikvTenant>;
TYPED_TEST_SUITE(Crd, Kinds);

TYPED_TEST(Crd, HasWhatTheStructHas) {
  const std::string text = ReadCrd(TypeParam::kResource);
  ASSERT_FALSE(text.empty());
  EXPECT_LE(text.size(), kMostBytes);
  const YAML::Node crd = YAML::Load(text);
  EXPECT_EQ(crd["metadata"]["name"].as<std::string>(),
            std::string(TypeParam::kResource.plural) + ".tikv.org");
  const YAML::Node version = crd["spec"]["versions"][0];
  EXPECT_EQ("tikv.org/" + version["name"].as<std::string>(), kGroupVersion);

  const YAML::Node members = version["schema"]["openAPIV3Schema"]["properties"];
  std::vector<std::string> differences;
  TypeParam object;
  Comparison spec(members["spec"], std::string(TypeParam::kResource.kind) + ".spec", &differences);
  object.spec.Fields(spec);
  Comparison status(members["status"], "status", &differences);
  object.status.Fields(status);
  EXPECT_THAT(differences, testing::IsEmpty());
}

}  // namespace
}  // namespace tikv_operator::api
