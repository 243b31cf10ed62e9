// Reads partitions up to given offsets, with one rule for a read that makes no progress.
#pragma once

#include "client/library/read_to_end.h"  // IWYU pragma: export
