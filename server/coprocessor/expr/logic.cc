#include "server/coprocessor/expr/families.h"

namespace tikv::copr {

Signatures LogicSignatures() { return {}; }

}  // namespace tikv::copr
