#include "server/coprocessor/expr/families.h"

namespace tikv::copr {

Signatures TimeSignatures() { return {}; }

}  // namespace tikv::copr
