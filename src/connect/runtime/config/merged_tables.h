// The default of highwater.merged.tables. Release 1.0.0 derived it from a source's transforms. A connector that has run
// there keeps that default, because a truncate event would empty the copy of a sink that does not know its rows'
// origins.
#pragma once

#include <optional>

#include "connect/runtime/config/connector_config.h"

namespace highwater::connect {

// Whether a database source seems to route several tables to one topic, and no setting says what its consumers need.
bool may_merge_tables(const ConnectorConfig& config);

// The connector's own settings with highwater.merged.tables=true, if its stored offset calls for that.
std::optional<Config> with_inherited_merging(const ConnectorConfig& config, SourceContext& context);

}  // namespace highwater::connect
