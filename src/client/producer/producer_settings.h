// Reads the settings of a producer, for the library and the tools. Kafka: ProducerConfig.
#pragma once

#include "client/cluster/settings.h"
#include "client/producer/producer.h"

namespace highwater::client {

void read_producer(SettingReader& reader, ProducerOptions& producer);

}  // namespace highwater::client
