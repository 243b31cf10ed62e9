// The column ids that SQL knows, for a connector that has lost its own record of them, as after a reset of its offsets.
// With ids that began anew, a view of a renamed column would read the column that has taken its old name.
#pragma once

#include <map>
#include <string>

#include "connect/connectors/capture/options.h"
#include "serde/cdc/column_ids.h"

namespace highwater::connect::capture {

using StatedIds = std::map<std::string, cdc::OtherIds>;  // by table

// From the last definitions in the status topics. It leaves out a topic that the connector may not read.
TaskResult<StatedIds> read_stated_ids(const Options& options, SourceContext& context);

}  // namespace highwater::connect::capture
