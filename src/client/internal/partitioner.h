// The producer's partitioner, for a service that must know the partition of a key before it sends.
#pragma once

#include "client/producer/partitioner.h"        // IWYU pragma: export
#include "client/producer/partitioner_guess.h"  // IWYU pragma: export
