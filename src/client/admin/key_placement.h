// Places keys as a topic's producers do. Clients differ in their default partitioner, and a record or tombstone in
// another partition than its key's older records does not replace them.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "client/admin/client.h"
#include "client/producer/partitioner_guess.h"

namespace highwater::client::admin {

class KeyPlacement {
 public:
  explicit KeyPlacement(std::int32_t partitions = 1) : partitions_(partitions) {}

  void add(std::string_view key, std::int32_t partition);
  // Nothing leaves the choice to the producer, which uses Java's partitioner.
  std::optional<std::int32_t> partition_of(std::string_view key) const;
  // A sentence if no known partitioner explains the sample; otherwise empty.
  std::string_view warning() const;

 private:
  std::int32_t partitions_;
  PartitionerGuess guess_;
  std::set<std::string, std::less<>> keys_;  // only as many as rule out chance
};

// Reads the last records of up to 16 partitions, for at most 5 seconds. What cannot be read is left out, so a caller
// without READ gets Java's partitioner.
io::Task<KeyPlacement> sample_key_placement(Client client, std::string topic);

}  // namespace highwater::client::admin
