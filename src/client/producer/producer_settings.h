// Reads the settings of a producer, for the library and the tools. Kafka: ProducerConfig.
#pragma once

#include "client/cluster/settings.h"
#include "client/producer/producer.h"

namespace highwater::client {

// ProducerOptions::compresses_refused, for a mirror whose source took the record in compressed form. Not for users.
inline constexpr std::string_view compress_refused_key = "highwater.compress.refused";

void read_producer(SettingReader& reader, ProducerOptions& producer);

}  // namespace highwater::client
