#include "server/coprocessor/expr/families.h"

namespace tikv::copr {

Signatures CompareSignatures() { return {}; }

}  // namespace tikv::copr
