// Reads the settings of a consumer, for the library and the tools. Kafka: ConsumerConfig.
#pragma once

#include <string>
#include <vector>

#include "client/cluster/settings.h"
#include "client/consumer/consumer.h"

namespace highwater::client {

// There is a group if group.id is set. partition.assignment.strategy may name the `custom` assignors; if it is not set
// and there are any, they replace the default. Returns warnings about values that have no effect.
std::vector<std::string> read_consumer(SettingReader& reader, ConsumerOptions& consumer, const Assignors& custom = {});

}  // namespace highwater::client
