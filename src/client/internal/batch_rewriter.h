// Turns fetched batches into those of a mirror append.
#pragma once

#include "client/admin/batch_rewriter.h"  // IWYU pragma: export
