// Requests about users, their groups and ACLs, for a service that checks a user's rights.
#pragma once

#include "client/admin/access.h"  // IWYU pragma: export
#include "client/admin/acls.h"    // IWYU pragma: export
