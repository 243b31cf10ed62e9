// Admin requests that the public API lacks: topic ids, batches of changes and a mirror's appends. They run on the loop
// of a public Admin object.
#pragma once

#include "client/admin/call.h"             // IWYU pragma: export
#include "client/admin/configs.h"          // IWYU pragma: export
#include "client/admin/mirror_append.h"    // IWYU pragma: export
#include "client/admin/offsets.h"          // IWYU pragma: export
#include "client/admin/share_groups.h"     // IWYU pragma: export
#include "client/admin/topics.h"           // IWYU pragma: export
#include "client/admin/users.h"            // IWYU pragma: export
#include "client/library/admin_batches.h"  // IWYU pragma: export
#include "client/library/admin_body.h"     // IWYU pragma: export
