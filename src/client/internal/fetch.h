// Fetches whole batches at stated offsets, which the public consumer hides. For copying and comparing logs.
#pragma once

#include "client/cluster/cluster.h"           // IWYU pragma: export
#include "client/cluster/group_types.h"       // IWYU pragma: export
#include "client/consumer/fetched_records.h"  // IWYU pragma: export
#include "client/consumer/fetcher.h"          // IWYU pragma: export
#include "client/consumer/list_offsets.h"     // IWYU pragma: export
