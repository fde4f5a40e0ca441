// The families of SQL functions.  Each is defined in the file that its comment names.
#pragma once

#include "server/coprocessor/expr/signature.h"

namespace tikv::copr {

Signatures ArithmeticSignatures();      // arithmetic.cc
Signatures MathSignatures();            // math.cc
Signatures LogicSignatures();           // logic.cc
Signatures NumberCastSignatures();      // cast_number.cc
Signatures CompareSignatures();         // compare.cc
Signatures ControlSignatures();         // control.cc
Signatures StringSignatures();          // string_functions.cc
Signatures PatternSignatures();         // pattern.cc
Signatures HashSignatures();            // hash_functions.cc
Signatures TimeSignatures();            // time_functions.cc
Signatures DateArithmeticSignatures();  // date_arithmetic.cc
Signatures TimeCastSignatures();        // cast_time.cc
Signatures JsonSignatures();            // json_functions.cc
Signatures JsonCastSignatures();        // cast_json.cc
Signatures VectorSignatures();          // vector_functions.cc

}  // namespace tikv::copr
