// The event time of a source's records, for readers outside a topology.
#pragma once

#include <functional>

#include "sql/runtime/cluster.h"

namespace highwater::sql {

// Empty if the source has no TIMESTAMP column. The function returns -1 for a record without a valid time.
std::function<std::int64_t(const kafka::Received&)> event_time_reader(const Source& source,
                                                                      const RegistryPtr& registry);

// By how many ms the event times of the topic's first records precede their timestamps, in whole hours; a few outliers
// do not count. 0 if the topic cannot be read.
std::int64_t sample_event_time_delay(Clients& clients, const Source& source, const RegistryPtr& registry);

}  // namespace highwater::sql
