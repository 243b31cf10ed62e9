// Checks the settings that a share group's dead letters need.
#pragma once

#include "client/admin/dead_letters.h"  // IWYU pragma: export
