#include "server/coprocessor/types/convert.h"
