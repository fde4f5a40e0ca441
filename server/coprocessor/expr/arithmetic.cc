#include "server/coprocessor/expr/families.h"

namespace tikv::copr {

Signatures ArithmeticSignatures() { return {}; }

}  // namespace tikv::copr
