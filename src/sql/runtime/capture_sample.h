// Finds out from the last events of a captured table which types its columns have in the database.
#pragma once

#include "sql/formats/change_event_format.h"
#include "sql/runtime/cluster.h"

namespace highwater::sql {

// Of each partition. Some are tombstones or transaction markers.
inline constexpr std::int64_t sampled_offsets = 16;
inline constexpr kafka::Milliseconds sample_limit{20'000};

// Those before the ends of `extent`. Blocks. A read that `should_stop` ends is no error.
SqlResult<void> visit_last_events(Clients& clients, const Source& source, const TopicExtent& extent,
                                  kafka::Milliseconds limit, const std::function<void(const kafka::Received&)>& visit,
                                  std::function<bool()> should_stop = {});
// The source's own columns if no event can be read. Blocks.
SqlResult<Columns> sample_captured_columns(Clients& clients, const Source& source, const TopicExtent& extent,
                                           const RegistryPtr& registry);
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
