#include "server/coprocessor/expr/families.h"

namespace tikv::copr {

Signatures HashSignatures() { return {}; }

}  // namespace tikv::copr
