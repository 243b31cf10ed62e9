// Admin requests that the web console shares with the commands. They run on the loop of a public Admin object.
#pragma once

#include "client/admin/key_placement.h"  // IWYU pragma: export
#include "client/admin/live_view.h"      // IWYU pragma: export
#include "client/library/admin_body.h"   // IWYU pragma: export
