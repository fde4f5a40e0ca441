// The cluster format: which records, Raft entries and messages servers may use.
// PD keeps one number for the cluster and only ever raises it.  A release adds at most one format.
// docs/reference/releases.md lists them.
#pragma once

#include <absl/status/status.h>

#include <optional>
#include <string>
#include <string_view>

namespace tikv {

// The newest format that this build understands.
inline constexpr int kCurrentFormat = 9;
// The newest format of release 0.1.0, whose servers know of no cluster format.
inline constexpr int kLegacyFormat = 7;

// The format that each feature needs.
inline constexpr int kNewLocksFormat = 2;
inline constexpr int kHibernationFormat = 3;
inline constexpr int kMergeFormat = 4;
inline constexpr int kFlashbackFormat = 5;
inline constexpr int kSnapshotDelegationFormat = 6;
inline constexpr int kDrAutoSyncFormat = 6;
inline constexpr int kIngestFormat = 7;
inline constexpr int kUnsafeRecoveryFormat = 7;
inline constexpr int kApplyUnpersistedFormat = 8;
inline constexpr int kReplicaCheckFormat = 8;
inline constexpr int kRestoreFenceFormat = 8;
inline constexpr int kWalReferenceFormat = 8;
inline constexpr int kBlobFileFormat = 8;
inline constexpr int kCommandKindFormat = 8;
inline constexpr int kAccessControlFormat = 8;
inline constexpr int kKeyKindsFormat = 9;
inline constexpr int kGrantOptionsFormat = 9;
inline constexpr int kLockCareFormat = 9;
inline constexpr int kSnapshotCompressionFormat = 9;

// PD's record of the format, in decimal, below "/pd/<cluster id>/".
inline constexpr char kClusterFormatRecord[] = "raft/cluster_format";
// PD's marker for a format that the user holds back.  It is not part of PD's configuration, from
// which a leader of 0.1.0 would drop it.
inline constexpr char kFormatHoldMarker[] = "hold-cluster-format";

// The form of protocol/announcement.h that releases up to 0.2.0 know: a server's `git_hash`.
std::string StoreAnnouncement();
// 1 for a store that announces none.
int FormatOfStore(std::string_view git_hash);
// `holds`: the member's configuration holds the cluster format back.  `authenticates`: it has
// security.member-cn.
std::string MemberAnnouncement(bool holds, bool authenticates = false);
// At least kLegacyFormat: the formats up to that one depend only on the stores.
int FormatOfMember(std::string_view git_hash);
bool MemberHoldsFormat(std::string_view git_hash);
bool MemberAuthenticates(std::string_view git_hash);

// Our gRPC channels begin their user agent with this, so that PD can refuse a server before it has
// registered or joined.
std::string FormatUserAgent();
// For calls that only servers make.  Those of 0.1.0 send the bare user agent of their gRPC library.
// nullopt for other programs.
std::optional<int> FormatOfCaller(std::string_view user_agent);

// FailedPrecondition if a server that understands `format` cannot work in the cluster.  `server`
// is the message's subject, such as "store 4".
absl::Status CheckServerFormat(std::string_view server, int format, int cluster_format);
// Whether `status` is that error, even if it has crossed the network under another code.
bool IsServerTooOld(const absl::Status& status);

// FailedPrecondition if `usable` is below `needed`; Unavailable if it is 0, which means unknown.
absl::Status CheckFeatureFormat(std::string_view feature, int needed, int usable);

}  // namespace tikv
