#include "server/coprocessor/expr/families.h"

namespace tikv::copr {

Signatures PatternSignatures() { return {}; }

}  // namespace tikv::copr
