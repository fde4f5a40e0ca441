#include "server/coprocessor/expr/families.h"

namespace tikv::copr {

Signatures ControlSignatures() { return {}; }

}  // namespace tikv::copr
