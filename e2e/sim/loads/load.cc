#include "e2e/sim/loads/load.h"

#include "lib/base/check.h"

namespace tikv::sim {

std::unique_ptr<ClientLoad> NewLoad(const Workload& workload, std::string prefix, Stamp* stamps) {
  switch (workload.what) {
    case Load::kRegister:
      return NewRegisterLoad(workload, std::move(prefix), stamps);
    case Load::kAppend:
      return NewAppendLoad(workload, std::move(prefix), stamps);
    case Load::kCounter:
      return NewCounterLoad(workload, std::move(prefix), stamps);
    case Load::kSet:
    case Load::kScan:
      return NewKeySetLoad(workload, std::move(prefix), stamps);
    case Load::kTimestamps:
      return NewTimestampLoad(workload, std::move(prefix), stamps);
    case Load::kSafePoints:
      return NewSafePointLoad(workload, std::move(prefix), stamps);
    case Load::kBank:
      return NewBankLoad(workload, std::move(prefix), stamps);
    case Load::kListAppend:
      return NewListAppendLoad(workload, std::move(prefix), stamps);
    case Load::kLongFork:
      return NewLongForkLoad(workload, std::move(prefix), stamps);
    case Load::kWriteSkew:
      return NewWriteSkewLoad(workload, std::move(prefix), stamps);
    case Load::kLockStorm:
      return NewLockStormLoad(workload, std::move(prefix), stamps);
    case Load::kMixed:
      return NewMixedLoad(workload, std::move(prefix), stamps);
  }
  CHECK(false) << "no such load";
}

}  // namespace tikv::sim
