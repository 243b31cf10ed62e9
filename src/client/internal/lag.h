// The lag of groups, as the command-line tools compute it.
#pragma once

#include "client/lag/lag_report.h"  // IWYU pragma: export
#include "client/lag/read_lag.h"    // IWYU pragma: export
