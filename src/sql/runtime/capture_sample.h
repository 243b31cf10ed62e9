// Checks a declaration against the last records of its topic. Their schemas give the types of a captured table that no
// source describes.
#pragma once

#include "sql/formats/change_event_format.h"
#include "sql/runtime/cluster.h"

namespace highwater::sql {

// The source's own columns if no event can be read. Blocks.
SqlResult<Columns> sample_captured_columns(Clients& clients, const Source& source, const TopicExtent& extent,
                                           const RegistryPtr& registry);
// Whether one of the topic's first records is a truncate event that covers all offsets before its start. Blocks.
SqlResult<bool> begins_with_truncate(Clients& clients, const Source& source, const TopicExtent& extent);
// See Environment::check_captured_keys().
SqlResult<void> check_sampled_keys(Clients& clients, const Source& source, const TopicExtent& extent,
                                   const RegistryPtr& registry);
// A warning if none of the topic's last records has one of the value columns; otherwise, also after an error, nothing.
// Blocks briefly.
std::string absent_columns_warning(Clients& clients, const Source& source, const TopicExtent& extent,
                                   const RegistryPtr& registry);
// The same if one of them has a fraction in an integer column.
std::string lost_fraction_warning(Clients& clients, const Source& source, const TopicExtent& extent,
                                  const RegistryPtr& registry);

}  // namespace highwater::sql
