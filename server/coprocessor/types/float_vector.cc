#include "server/coprocessor/types/float_vector.h"
