// The turns in which the queries and tasks of a service work off their backlogs.
#pragma once

#include "client/consumer/read_turn.h"  // IWYU pragma: export
