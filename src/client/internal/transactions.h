// The admin requests that name the producers of a partition. They run as those of admin.h.
#pragma once

#include "client/admin/transactions.h"  // IWYU pragma: export
