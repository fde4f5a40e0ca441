#include "server/coprocessor/expr/families.h"

namespace tikv::copr {

Signatures TimeCastSignatures() { return {}; }

}  // namespace tikv::copr
