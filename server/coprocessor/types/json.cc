#include "server/coprocessor/types/json.h"
