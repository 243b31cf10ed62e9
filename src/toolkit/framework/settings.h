// A setting of a client that is wrong, as Kafka's tools tell it. Kafka: ConfigDef, ProducerConfig, ConsumerConfig.
#pragma once

#include "client/cluster/settings.h"
#include "toolkit/framework/refusal.h"

namespace highwater::tools {

// Names the file and line if the setting came from a file.
std::unexpected<Refusal> wrong_setting(const WrongSetting& wrong, const Properties& properties);

struct Connection;
// Prints a line on stderr for each property that is unknown or has no effect.
void warn_about_settings(const Connection& connection);

}  // namespace highwater::tools
