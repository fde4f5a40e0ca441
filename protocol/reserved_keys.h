// The etcd keys that steer PD or all of its clients, and that no tenant's prefix can cover.
#pragma once

namespace tikv::protocol {

inline constexpr const char* kReservedEtcdPrefixes[] = {"/pd/",
                                                        "/ms/",
                                                        "/tidb/",
                                                        "/topology/",
                                                        "/keyspaces/",
                                                        "/client/url-mapping",
                                                        "/global/config/",
                                                        "resource_group/"};

}  // namespace tikv::protocol
