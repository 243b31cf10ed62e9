// What all live brokers know of a topic's partitions. No client can have learned of more than the highest count.
#pragma once

#include <highwater/admin.h>

#include <cstdint>
#include <string>
#include <vector>

namespace highwater::kafka {

struct PartitionCount {
  std::string topic_id;
  std::int32_t count = 0;
};

// One entry for each broker that knows the topic. Fails unless all brokers answer.
Result<std::vector<PartitionCount>> count_partitions_on_brokers(const Admin& client, const std::string& topic);

}  // namespace highwater::kafka
