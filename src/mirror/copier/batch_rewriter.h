// The client's rewriter of batches, under the names that the mirror uses.
#pragma once

#include "client/internal/batch_rewriter.h"
#include "client/internal/fetch.h"
#include "common/foundation/base/result.h"

namespace highwater::mirror {

using client::admin::CopyPoint;
using client::admin::gap_batches;
using client::admin::gap_max;
using client::admin::last_gap_batches;
using client::admin::offset_max;
using client::admin::rewrite;
using client::admin::Rewritten;

}  // namespace highwater::mirror
