#include "server/coprocessor/types/decimal.h"
