#include "server/coprocessor/expr/families.h"

namespace tikv::copr {

Signatures StringSignatures() { return {}; }

}  // namespace tikv::copr
