#include "server/coprocessor/types/collation.h"
