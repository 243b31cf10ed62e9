// A setting of a client that is wrong, as Kafka's tools tell it. Kafka: ConfigDef, ProducerConfig, ConsumerConfig.
#pragma once

#include "client/cluster/settings.h"
#include "tools/frame/refusal.h"

namespace highwater::tools {

std::unexpected<Refusal> wrong_setting(const client::WrongSetting& wrong);

}  // namespace highwater::tools
