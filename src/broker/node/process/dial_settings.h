// The keys for connections that a node opens. Each acts only if it is set: Kafka's defaults would cap the receive
// buffer at 64 KiB and delay a failover by up to 10 seconds.
#pragma once

#include "common/io/linux/dial_options.h"
#include "common/machines/configs/topic_settings.h"

namespace highwater::node {

io::DialOptions dial_options(const configs::ConfigMap& values);

}  // namespace highwater::node
