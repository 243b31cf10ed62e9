#include "client/producer/partitioner_guess.h"

#include "client/producer/default_partitioners.h"

namespace highwater::client {

void PartitionerGuess::note(std::string_view key, std::int32_t partition, std::int32_t count) {
  may_be_java_ = may_be_java_ && java_partition(key, count) == partition;
  may_be_librdkafka_ = may_be_librdkafka_ && librdkafka_partition(key, count) == partition;
  may_be_sarama_ = may_be_sarama_ && sarama_partition(key, count) == partition;
}

std::optional<std::int32_t> PartitionerGuess::foreign_partition(std::string_view key, std::int32_t count) const {
  if (may_be_java_ || !may_be_one()) return std::nullopt;
  return may_be_librdkafka_ ? librdkafka_partition(key, count) : sarama_partition(key, count);
}

}  // namespace highwater::client
