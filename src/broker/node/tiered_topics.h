// Guards topics with remote.storage.enable=true. A broker that is not configured for tiered storage would report its
// local log start as the start of the partition, and Apache's brokers delete remote segments below that.
#pragma once

#include "common/foundation/base/result.h"
#include "common/machines/configs/broker_settings.h"
#include "common/machines/metadata/image.h"

namespace highwater::node {

// For such a broker. Fails, naming the topic, if it is tiered and has a replica on `broker`.
Result<void> check_not_tiered(const metadata::MetadataImage& image, const metadata::TopicImage& topic, NodeId broker);
// The same for all topics. Succeeds if the broker has tiered storage.
Result<void> check_no_tiered_replicas(const metadata::MetadataImage& image, const configs::BrokerSettings& broker);

}  // namespace highwater::node
