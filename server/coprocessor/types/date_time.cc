#include "server/coprocessor/types/date_time.h"
