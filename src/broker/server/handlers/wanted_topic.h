// What the controller is asked to make when a client's request names a topic that does not exist (Kafka:
// AutoTopicCreationManager.creatableTopic). A plain topic takes num.partitions and
// default.replication.factor from this broker if it sets them, else from the controller. The topics in which
// coordinators keep their state have a shape of their own: with one partition, or with retention, they would lose what
// coordinators write, and partitions cannot be taken back.
#pragma once

#include <string_view>

#include "common/machines/configs/broker_settings.h"
#include "common/protocol/messages/create_topics_request.h"

namespace highwater::server {

messages::CreateTopicsRequest::CreatableTopic wanted_topic(std::string_view name,
                                                           const configs::BrokerSettings& settings);

// The broker's key that says how many replicas such a topic gets; "" for a plain topic.
std::string_view replication_key(std::string_view topic);

}  // namespace highwater::server
