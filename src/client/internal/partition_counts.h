// The partition counts of each broker, for a service that must not rely on one with outdated metadata.
#pragma once

#include "client/library/partition_counts.h"  // IWYU pragma: export
