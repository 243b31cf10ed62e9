// Asks the brokers which topics were written in the last minute, and by whom.
#pragma once

#include <vector>

#include "client/admin/client.h"
#include "toolkit/usage/map/evidence.h"

namespace highwater::usage {

// By the records' timestamps, which needs only DESCRIBE on the topics, and works on Apache Kafka.
io::Task<WriteEvidence> ask_recent_writes(client::admin::Client client, client::admin::Partitions partitions);
// By the brokers' accounting, which needs DESCRIBE on the cluster. Empty where that is not available.
io::Task<std::vector<ProducerEvidence>> ask_producers(client::admin::Client client);

}  // namespace highwater::usage
