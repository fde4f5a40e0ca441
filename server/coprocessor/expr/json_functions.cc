#include "server/coprocessor/expr/families.h"

namespace tikv::copr {

Signatures JsonSignatures() { return {}; }

}  // namespace tikv::copr
