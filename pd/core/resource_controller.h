// The settings that tell clients' resource controllers how to count request units.
#pragma once

namespace tikv::pd {

// The key in the metadata store, which clients read and watch.
inline constexpr char kControllerKey[] = "resource_group/controller";

// Costs in request units: a fixed part per request and per batch, and per byte and CPU time.
inline constexpr char kControllerDefaults[] = R"({
  "degraded-mode-wait-duration": "0s",
  "ltb-max-wait-duration": "30s",
  "ltb-token-rpc-max-delay": "1s",
  "request-unit": {
    "read-base-cost": 0.125,
    "read-per-batch-base-cost": 0.5,
    "read-cost-per-byte": 0.0000152587890625,
    "write-base-cost": 1,
    "write-per-batch-base-cost": 1,
    "write-cost-per-byte": 0.0009765625,
    "read-cpu-ms-cost": 0.3333333333333333
  },
  "enable-controller-trace-log": "false",
  "push-metrics-address": "",
  "push-metrics-interval": "0s"
})";

}  // namespace tikv::pd
