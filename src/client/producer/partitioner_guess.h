// Tells from the keys in a topic's partitions which of the clients' default partitioners could have placed them all.
// Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

namespace highwater::client {

class PartitionerGuess {
 public:
  void note(std::string_view key, std::int32_t partition, std::int32_t count);
  bool may_be_java() const { return may_be_java_; }
  // Otherwise a key may be in several partitions: clients differ, partitions were added, or a producer has its own
  // rule.
  bool may_be_one() const { return may_be_java_ || may_be_librdkafka_ || may_be_sarama_; }
  // Where it puts a key. Nothing if it may be Java's, or is none of them.
  std::optional<std::int32_t> foreign_partition(std::string_view key, std::int32_t count) const;

 private:
  bool may_be_java_ = true;
  bool may_be_librdkafka_ = true;
  bool may_be_sarama_ = true;
};

}  // namespace highwater::client
