#include "server/coprocessor/expr/families.h"

namespace tikv::copr {

Signatures MathSignatures() { return {}; }

}  // namespace tikv::copr
