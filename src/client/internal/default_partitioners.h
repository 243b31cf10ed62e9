// The partitioners of other clients, for a service that must place keys as they do.
#pragma once

#include "client/producer/default_partitioners.h"  // IWYU pragma: export
