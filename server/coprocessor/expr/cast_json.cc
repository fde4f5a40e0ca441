#include "server/coprocessor/expr/families.h"

namespace tikv::copr {

Signatures JsonCastSignatures() { return {}; }

}  // namespace tikv::copr
