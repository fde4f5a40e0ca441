// The objects that make up a cluster, as the API server is to have them.  Pure: the same wish gives
// the same object.
#pragma once

#include <absl/status/statusor.h>

#include <set>
#include <string>
#include <string_view>

#include "operator/api/cluster.h"
#include "operator/spec/names.h"

namespace tikv_operator::spec {

// Where pods find the files of a cluster's secret with certificates.
constexpr char kTlsDir[] = "/etc/tikv-tls";
// And the file "key" of secrets with an encryption key.
constexpr char kKeyDir[] = "/etc/tikv-key", kPreviousKeyDir[] = "/etc/tikv-previous-key";
constexpr char kPreviousKeyVolume[] = "previous-master-key";
// Where a store mounts the volume for its Raft log.
constexpr char kRaftLogDir[] = "/var/lib/tikv-raft";

// While it is there, the object stays though somebody deleted it: its data is moved away first.
constexpr char kDataFinalizer[] = "tikv.org/data";

// The group's template, with the cluster's image if it names none.
api::Template TemplateOf(const api::TikvCluster& cluster, std::string_view component,
                         const api::GroupTemplate& group);

api::Json PdGroupObject(const api::TikvCluster& cluster, int64_t replicas);
api::Json StoreGroupObject(const api::TikvCluster& cluster, const api::StoreGroupTemplate& group,
                           int64_t replicas);

// A PDMember or a TikvStore called `name`; only members have founders.
api::Json InstanceObject(const api::TikvCluster& cluster, const api::Resource& kind,
                         const std::string& name, const api::InstanceSpec& spec,
                         const std::vector<std::string>& founders = {});

// Where clients find PD: any member that is ready.
api::Json PdService(const api::TikvCluster& cluster);
// Gives an instance an address that outlives its pods: names are cached for half a minute, and
// longer.
api::Json InstanceService(const api::TikvCluster& cluster, std::string_view component,
                          const std::string& group, const api::Owner& instance);

// `service` for clients outside Kubernetes: only the client port, under the DNS names `hosts`.
api::Json ExternalService(api::Json service, const api::ExternalAccess& access,
                          const std::set<std::string>& hosts);
constexpr char kExternalSuffix[] = "-external";  // Of its name.
// Any service of the cluster.
api::Json ServiceObject(const api::TikvCluster& cluster, const std::string& name,
                        const Labels& labels, const api::Owner& owner, api::Json spec);

// Lets nodes be drained only as long as `min_available` pods of the component stay.
api::Json Budget(const api::TikvCluster& cluster, std::string_view component,
                 int64_t min_available);

// The configuration of a group's instances.  Its name tells its contents apart, so that a pod keeps
// the one it was made with.  InvalidArgument when it is not TOML, or in a form that cannot be
// completed.
absl::StatusOr<api::Json> ConfigMapObject(const api::TikvCluster& cluster,
                                          std::string_view component, const std::string& group,
                                          const api::GroupSpec& spec);
// The same with exactly that text.
api::Json ConfigMapWith(const api::TikvCluster& cluster, std::string_view component,
                        const std::string& group, const std::string& text);
// The path of a file in kTlsDir, as a TOML string.
std::string TlsFile(std::string_view name);

// An instance's disk.  Nobody owns it, so that it outlives the cluster unless told otherwise.
api::Json ClaimObject(const api::TikvCluster& cluster, std::string_view component,
                      const std::string& group, const api::Storage& storage,
                      const std::string& instance);

// Annotation of claims: the size and class that they were created with, as StorageText gives them.
constexpr char kStorageAnnotation[] = "tikv.org/storage";
std::string StorageText(const api::Storage& storage);

// The beginning of any object; `owner` may be empty.
api::Json Frame(const api::Resource& kind, const std::string& ns, const std::string& name,
                const Labels& labels, const api::Owner& owner);
api::Owner OwnerOf(const api::TikvCluster& cluster);
api::Json ServicePort(const char* name, int port);

}  // namespace tikv_operator::spec
