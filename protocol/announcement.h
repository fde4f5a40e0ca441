// What a server says of itself.  Releases up to 0.2.0 read and write only its form as a `git_hash`
// (lib/base/cluster_format.h), so servers announce both.
#pragma once

#include <string>
#include <string_view>

#include "proto/extensions.pb.h"
#include "proto/metapb.pb.h"

namespace tikv::protocol {

void AnnounceFormat(metapb::Store* store);
// 1 for a store that announces none.
int FormatOf(const metapb::Store& store);

// The value of a PD member's attribute "announcement".
std::string EncodeAnnouncement(bool holds_format, bool authenticates);
// The format is at least kLegacyFormat.
replicapb::ServerFields DecodeAnnouncement(const std::string& attribute, std::string_view git_hash);

}  // namespace tikv::protocol
