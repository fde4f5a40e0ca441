#include "server/coprocessor/expr/families.h"

namespace tikv::copr {

Signatures VectorSignatures() { return {}; }

}  // namespace tikv::copr
