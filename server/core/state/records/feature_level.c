/* Keep this definition alone in its file: the upgrade test replaces it at link time. */
#include "server/core/state/records/feature_level.h"

const int32_t feature_level_highest = FEATURE_LEVEL_PLACEMENT;
