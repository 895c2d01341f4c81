/* Replaces server/core/state/records/feature_level.c in rosterd_next. */
#include "server/core/state/records/feature_level.h"

const int32_t feature_level_highest = FEATURE_LEVEL_PLACEMENT + 1;
