// kafka-delete-records: deletes the records of partitions below an offset (KIP-107).
// Kafka: org.apache.kafka.tools.DeleteRecordsCommand.
#pragma once

#include <span>
#include <string>

namespace highwater::tools {

int run_delete_records(std::span<const std::string> arguments);

}  // namespace highwater::tools
