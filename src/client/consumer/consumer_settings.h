// Reads the settings of a consumer, for the library and the tools. Kafka: ConsumerConfig.
#pragma once

#include "client/cluster/settings.h"
#include "client/consumer/consumer.h"
#include "client/consumer/group_member.h"

namespace highwater::client {

void read_consumer(SettingReader& reader, ConsumerOptions& consumer);
// Nothing without group.id. The topics are the caller's.
std::optional<GroupOptions> read_group(SettingReader& reader);

}  // namespace highwater::client
