#include "server/coprocessor/expr/families.h"

namespace tikv::copr {

Signatures NumberCastSignatures() { return {}; }

}  // namespace tikv::copr
