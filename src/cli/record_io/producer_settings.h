// What properties of a producer mean for ours. Kafka: ProducerConfig.
#pragma once

#include "client/producer/producer.h"
#include "common/foundation/base/properties.h"
#include "toolkit/framework/refusal.h"

namespace highwater::tools {

using ProducerSettings = client::ProducerOptions;

Outcome<ProducerSettings> read_producer_settings(const Properties& properties);

// "a=b" as on the command line; a word without `=` has an empty value.
Properties parse_pairs(const std::vector<std::string>& words);

}  // namespace highwater::tools
