#include "server/coprocessor/expr/families.h"

namespace tikv::copr {

Signatures DateArithmeticSignatures() { return {}; }

}  // namespace tikv::copr
