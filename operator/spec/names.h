// How the objects of a cluster are called and labelled.
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "operator/api/cluster.h"

namespace tikv_operator::spec {

// Values of kComponentLabel.
constexpr char kPd[] = "pd", kTikv[] = "tikv", kTidb[] = "tidb";

constexpr int kPdClientPort = 2379, kPdPeerPort = 2380;
constexpr int kStorePort = 20160, kStoreStatusPort = 20180;
constexpr int kTidbPort = 4000, kTidbStatusPort = 10080;
constexpr int kProbePort =
    20181;  // With TLS, PD and the stores answer kubelets here in plain HTTP.

using Labels = std::map<std::string, std::string>;

std::string PdGroupName(const api::TikvCluster& cluster);                             // basic-pd
std::string StoreGroupName(const api::TikvCluster& cluster, std::string_view group);  // basic-tikv
std::string TidbGroupName(const api::TikvCluster& cluster);                           // basic-tidb
std::string InstanceName(const std::string& group, int64_t ordinal);                  // basic-pd-0
// The number at the end of an instance's name; -1 when there is none.
int64_t OrdinalOf(std::string_view instance);

std::string ClaimName(const std::string& instance);         // data-basic-pd-0
std::string RaftLogClaimName(const std::string& instance);  // raft-basic-tikv-0

// What clients of PD ask.
std::string PdServiceName(const api::TikvCluster& cluster);

// "http", or "https" when it has certificates.
std::string SchemeOf(const api::TikvCluster& cluster);

// "basic-pd.default.svc:2379"
std::string PdAddress(const api::TikvCluster& cluster);
// "basic-pd-0.default.svc": the service of that instance alone.
std::string HostOf(const api::TikvCluster& cluster, const std::string& instance);
// The name that clients are told: HostOf, with spec.clusterDomain or in spec.externalAccess.domain.
std::string AdvertisedHost(const api::TikvCluster& cluster, const std::string& instance);
// As PD knows it: "basic-tikv-0.default.svc:20160"
std::string StoreAddress(const api::TikvCluster& cluster, const std::string& instance);

bool OperatorIssuesCertificates(const api::TikvCluster& cluster);
// The secret with the certificate of a component's pods.  REQUIRES: cluster.spec.tls.
std::string TlsSecretName(const api::TikvCluster& cluster, std::string_view component);
// The Common Name in the certificates that the operator issues to PD members and stores.
constexpr char kMemberCommonName[] = "tikv-member";
constexpr char kTidbCommonName[] = "tidb";

// What selects all pods of a component, and what objects carry besides.
Labels Selector(const api::TikvCluster& cluster, std::string_view component);
Labels GroupLabels(const api::TikvCluster& cluster, std::string_view component,
                   const std::string& group);
Labels InstanceLabels(const api::TikvCluster& cluster, std::string_view component,
                      const std::string& group, const std::string& instance);

}  // namespace tikv_operator::spec
