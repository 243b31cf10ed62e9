// kafka-share-groups: lists, describes and deletes share groups; resets and deletes their offsets.
// Kafka: org.apache.kafka.tools.consumer.group.ShareGroupCommand.
#pragma once

#include <span>
#include <string>

namespace highwater::tools {

int run_share_groups(std::span<const std::string> arguments);

}  // namespace highwater::tools
