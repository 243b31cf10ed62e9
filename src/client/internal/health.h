// The health of a cluster, as `highwater status` finds it.
#pragma once

#include "client/health/health.h"  // IWYU pragma: export
