// REGEXP_LIKE, REGEXP_SUBSTR, REGEXP_INSTR and REGEXP_REPLACE.
#pragma once

#include "server/coprocessor/expr/signature.h"

namespace tikv::copr {

// Part of PatternSignatures.
Signatures RegexpSignatures();

}  // namespace tikv::copr
